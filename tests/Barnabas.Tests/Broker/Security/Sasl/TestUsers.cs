using System.Text;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Tokens;
using Barnabas.Messages;
using Barnabas.Protocol.Sasl;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Security.Sasl;

/// <summary>
/// Holds SCRAM users and delegation tokens as the metadata does, and runs SASL exchanges against them. Owned by its test.
/// </summary>
internal sealed class TestUsers
{
    public const string Secret = "the secret of all nodes";
    public const long NowMs = 1_800_000_000_000;

    private readonly PumpHost _host = new();

    public TestUsers(params (string Name, string Password)[] users)
    {
        foreach (var record in users.SelectMany(user => BootstrapUser.CreateRecords(user.Name, user.Password)))
        {
            Image = Image.With((UserScramCredentialRecord)record.Message);
        }

        Users = new ScramUsers(() => Image, () => ClusterId, Keys, new Loop("slow", _host, _host));
    }

    public SecurityImage Image { get; set; } = SecurityImage.Empty;

    public string ClusterId { get; init; } = "cluster";

    public TokenKeys Keys { get; } = new(Secret);

    public ScramUsers Users { get; }

    /// <summary>Adds a token with the given expiry time, and returns its HMAC in base64.</summary>
    public string AddToken(string id, string owner, long endMs)
    {
        Image = Image.With(
            new DelegationTokenRecord
            {
                TokenId = id,
                Owner = $"User:{owner}",
                Requester = $"User:{owner}",
                Renewers = [],
                IssueTimestamp = 1,
                MaxTimestamp = endMs,
                ExpirationTimestamp = endMs,
            }
        );
        return Convert.ToBase64String(Keys.ComputeHmac(id));
    }

    /// <summary>Runs an exchange between a client and a server until it succeeds or fails.</summary>
    public SaslResult Exchange(ISaslServer server, ISaslMechanism client, Func<string, string>? change = null)
    {
        var conversation = client.Begin();
        byte[] challenge = [];
        while (true)
        {
            var message = conversation.Next(challenge);
            message = change is null ? message! : Encoding.UTF8.GetBytes(change(Encoding.UTF8.GetString(message!)));
            var result = server.Evaluate(message, NowMs);
            if (result is SaslResult.Deferred later)
            {
                later.Work(() => { });
                _host.Pump();
                result = server.Evaluate(message, NowMs);
            }

            switch (result)
            {
                case SaslResult.Challenge more:
                    challenge = more.Message;
                    break;
                case SaslResult.Accepted accepted:
                    Assert.Null(conversation.Next(accepted.FinalMessage));
                    return accepted;
                default:
                    return result;
            }
        }
    }
}
