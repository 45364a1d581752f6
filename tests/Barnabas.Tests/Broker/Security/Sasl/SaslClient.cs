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
    public static SaslAuthenticateResponse Authenticate(this TestClient client, ISaslMechanism mechanism, short version = 2)
    {
        Assert.Equal(
            ErrorCode.None,
            client.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = mechanism.Name }, 1).ErrorCode
        );
        var (conversation, response) = (mechanism.Begin(), new SaslAuthenticateResponse());
        while (response.ErrorCode == ErrorCode.None && conversation.Next(response.AuthBytes) is { } token)
        {
            response = client.Call<SaslAuthenticateResponse>(new SaslAuthenticateRequest { AuthBytes = token }, version);
        }

        return response;
    }

    /// <summary>
    /// Authenticates as clients before Kafka 1.0 do, with raw tokens after the handshake. Returns false if the broker closes the
    /// connection.
    /// </summary>
    public static bool AuthenticateWithRawTokens(this TestClient client, ISaslMechanism mechanism)
    {
        Assert.Equal(
            ErrorCode.None,
            client.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = mechanism.Name }, 0).ErrorCode
        );
        var conversation = mechanism.Begin();
        byte[]? response = [];
        while (response is not null && conversation.Next(response) is { } token)
        {
            var frame = new byte[sizeof(int) + token.Length];
            BinaryPrimitives.WriteInt32BigEndian(frame, token.Length);
            token.CopyTo(frame, sizeof(int));
            client.Send(frame);
            response = client.Receive();
        }

        return response is not null;
    }

    /// <summary>Whether the broker responds to a request that requires authentication.</summary>
    public static bool IsServed(this TestClient client)
    {
        client.Send(TestClient.Frame(ApiKey.Metadata, 12, 1, MessageCodec.Encode(new MetadataRequest { Topics = [] }, 12)));
        return client.Receive() is not null;
    }
}
