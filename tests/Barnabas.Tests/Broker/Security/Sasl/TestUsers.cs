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
        foreach (var record in users.SelectMany(user => FirstUser.Records(user.Name, user.Password)))
        {
            Kept = Kept.With((UserScramCredentialRecord)record.Message);
        }

        Users = new ScramUsers(() => Kept, () => ClusterId, Keys, new Loop("slow", _host, _host));
    }

    public KeptImage Kept { get; set; } = KeptImage.Empty;

    public string ClusterId { get; init; } = "cluster";

    public TokenKeys Keys { get; } = new(Secret);

    public ScramUsers Users { get; }

    /// <summary>Adds a token with the given expiry time, and returns its HMAC in base64.</summary>
    public string AddToken(string id, string owner, long endMs)
    {
        Kept = Kept.With(new DelegationTokenRecord
        {
            TokenId = id, Owner = $"User:{owner}", Requester = $"User:{owner}", Renewers = [], IssueTimestamp = 1, MaxTimestamp = endMs, ExpirationTimestamp = endMs,
        });
        return Convert.ToBase64String(Keys.Of(id));
    }

    /// <summary>Runs an exchange between a client and a server until it succeeds or fails.</summary>
    public SaslVerdict Talk(ISaslServer server, ISaslMechanism client, Func<string, string>? change = null)
    {
        var talk = client.Begin();
        byte[] challenge = [];
        while (true)
        {
            var words = talk.Next(challenge);
            words = change is null ? words! : Encoding.UTF8.GetBytes(change(Encoding.UTF8.GetString(words!)));
            var verdict = server.Hear(words, NowMs);
            if (verdict is SaslVerdict.Later later)
            {
                later.Work(() => { });
                _host.Pump();
                verdict = server.Hear(words, NowMs);
            }

            switch (verdict)
            {
                case SaslVerdict.More more:
                    challenge = more.Answer;
                    break;
                case SaslVerdict.Accepted accepted:
                    Assert.Null(talk.Next(accepted.Answer));
                    return accepted;
                default:
                    return verdict;
            }
        }
    }
}
