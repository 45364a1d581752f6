using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Sasl;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Security.Sasl;

/// <summary>Authenticates test clients with SASL. Stateless.</summary>
internal static class SaslClient
{
    public static PlainMechanism Plain(string user, string password) => new(user, password);

    public static ScramMechanism Scram(string user, string password, ScramHash? hash = null, bool isToken = false) =>
        new(hash ?? ScramHash.Sha512, user, password, () => Guid.NewGuid().ToString("N"), isToken);

    /// <summary>Runs the handshake and the SASL exchange, and returns the last response, including any error.</summary>
    public static SaslAuthenticateResponse LogIn(this TestClient client, ISaslMechanism mechanism, short version = 2)
    {
        Assert.Equal(ErrorCode.None, client.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = mechanism.Name }, 1).ErrorCode);
        var (talk, answer) = (mechanism.Begin(), new SaslAuthenticateResponse());
        while (answer.ErrorCode == ErrorCode.None && talk.Next(answer.AuthBytes) is { } words)
        {
            answer = client.Call<SaslAuthenticateResponse>(new SaslAuthenticateRequest { AuthBytes = words }, version);
        }

        return answer;
    }

    /// <summary>
    /// Authenticates as clients before Kafka 1.0 do, with raw tokens after the handshake. Returns false if the broker closes the
    /// connection.
    /// </summary>
    public static bool LogInBare(this TestClient client, ISaslMechanism mechanism)
    {
        Assert.Equal(ErrorCode.None, client.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = mechanism.Name }, 0).ErrorCode);
        var talk = mechanism.Begin();
        byte[]? answer = [];
        while (answer is not null && talk.Next(answer) is { } words)
        {
            var frame = new byte[sizeof(int) + words.Length];
            BinaryPrimitives.WriteInt32BigEndian(frame, words.Length);
            words.CopyTo(frame, sizeof(int));
            client.Send(frame);
            answer = client.Receive();
        }

        return answer is not null;
    }

    /// <summary>Whether the broker responds to a request that requires authentication.</summary>
    public static bool IsServed(this TestClient client)
    {
        client.Send(TestClient.Frame(ApiKey.Metadata, 12, 1, MessageCodec.Encode(new MetadataRequest { Topics = [] }, 12)));
        return client.Receive() is not null;
    }
}
