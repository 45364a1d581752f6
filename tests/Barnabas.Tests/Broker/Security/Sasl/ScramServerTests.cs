using System.Text;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Cluster.Security;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Tests.Broker.Security.Sasl;

public sealed class ScramServerTests
{
    public static TheoryData<string> Kinds => ["SCRAM-SHA-256", "SCRAM-SHA-512"];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Who_knows_the_password_is_let_in_and_nobody_else(string kind)
    {
        var users = new TestUsers(("alice", "s3cret"), ("a,b=c", "pä€ssword"));
        Assert.Equal(new Principal("User", "alice"), Accepted(users.Talk(Server(users, kind), Client(kind, "alice", "s3cret"))).Who);
        Assert.Equal("a,b=c", Accepted(users.Talk(Server(users, kind), Client(kind, "a,b=c", "pä€ssword"))).Who.Name);
        Assert.Equal("the password is wrong", Refused(users.Talk(Server(users, kind), Client(kind, "alice", "S3cret"))).Reason);
        Assert.Equal("there is no such user", Refused(users.Talk(Server(users, kind), Client(kind, "bob", "s3cret"))).Reason);
    }

    [Fact]
    public void A_stranger_cannot_tell_an_unknown_user_from_a_wrong_password()
    {
        var users = new TestUsers(("alice", "s3cret"));
        var (known, unknown) = (Challenge(users, "alice"), Challenge(users, "bob"));
        Assert.Equal(known["s"].Length, unknown["s"].Length);
        Assert.Equal(known["i"], unknown["i"]);
        Assert.All(Convert.FromBase64String(unknown["s"]), digit => Assert.Contains(digit, ScramHash.SaltDigits.ToArray()));

        // At every time, and of every broker of the cluster.
        Assert.Equal(unknown["s"], Challenge(users, "bob")["s"]);
        Assert.Equal(unknown["s"], Challenge(new TestUsers { Kept = users.Kept }, "bob")["s"]);
        Assert.NotEqual(unknown["s"], Challenge(users, "carol")["s"]);
        foreach (var name in new[] { "alice", "bob" })
        {
            Assert.Null(Refused(users.Talk(Server(users, "SCRAM-SHA-256"), Client("SCRAM-SHA-256", name, "guess"))).Told);
        }
    }

    /// <summary>librdkafka before 2.6.1; the proof is over what it says.</summary>
    [Fact]
    public void A_client_that_says_its_nonce_twice_is_understood()
    {
        var users = new TestUsers(("alice", "s3cret"));
        var hash = ScramHash.Sha256;
        var server = Server(users, hash.Name);
        var first = "n=alice,r=mine";
        var challenge = Encoding.UTF8.GetString(((SaslVerdict.More)server.Hear(Encoding.UTF8.GetBytes($"n,,{first}"), 0)).Answer);
        var salted = hash.Salted("s3cret", Convert.FromBase64String(ScramText.Field(challenge, "s")!), 4096);
        var last = $"c=biws,r=mine{ScramText.Field(challenge, "r")}";
        var proof = ScramHash.Cover(hash.ClientKey(salted), hash.Sign(hash.StoredKey(hash.ClientKey(salted)), $"{first},{challenge},{last}"));
        Assert.Equal("alice", Accepted(server.Hear(Encoding.UTF8.GetBytes($"{last},p={Convert.ToBase64String(proof)}"), 0)).Who.Name);
    }

    /// <summary>CVE-2024-56128: the nonce was not looked at. CVE-2017-12610: one user acted as another.</summary>
    [Theory]
    [InlineData("r=mine", "r=mineX", "another question")]
    [InlineData("c=biws", "c=cD10bHMs", "another connection")]
    [InlineData("n,,", "n,a=admin,", "act as another")]
    [InlineData("n,,", "p=tls-unique,,", "bind")]
    [InlineData(",p=", ",q=", "no message")]
    [InlineData(",p=", ",p=AAAA", "no message")]
    [InlineData("n,,", "x,,", "no message")]
    [InlineData("n,,n=alice", "n,,n=al=ice", "no message")]
    public void What_was_changed_on_the_way_is_refused(string part, string changed, string reason)
    {
        var users = new TestUsers(("alice", "s3cret"), ("admin", "other"));
        var isFirst = part.StartsWith('n');
        var verdict = users.Talk(
            Server(users, "SCRAM-SHA-256"), Client("SCRAM-SHA-256", "alice", "s3cret"),
            words => words.StartsWith("n,", StringComparison.Ordinal) == isFirst ? words.Replace(part, changed, StringComparison.Ordinal) : words);
        Assert.Contains(reason, Refused(verdict).Reason);
    }

    [Fact]
    public void A_token_logs_its_owner_in_until_it_ends()
    {
        var users = new TestUsers(("alice", "s3cret"));
        var (good, old) = (users.AddToken("t1", "alice", TestUsers.NowMs + 5000), users.AddToken("t2", "alice", TestUsers.NowMs - 1));
        var accepted = Accepted(users.Talk(Server(users, "SCRAM-SHA-512"), Client("SCRAM-SHA-512", "t1", good, isToken: true)));
        Assert.Equal((new Principal("User", "alice"), true, TestUsers.NowMs + 5000), (accepted.Who, accepted.IsByToken, accepted.ExpiresAtMs));
        Assert.Equal("the token has ended", Reason("t2", old));
        Assert.Equal("there is no such token", Reason("t3", good));
        Assert.Equal("the password is wrong", Reason("t1", old));

        // A token is no user, and a user no token.
        Assert.Equal("there is no such user", Refused(users.Talk(Server(users, "SCRAM-SHA-256"), Client("SCRAM-SHA-256", "t1", good))).Reason);
        Assert.Equal("there is no such token", Reason("alice", "s3cret"));

        string Reason(string id, string key) => Refused(users.Talk(Server(users, "SCRAM-SHA-256"), Client("SCRAM-SHA-256", id, key, isToken: true))).Reason;
    }

    internal static SaslVerdict.Accepted Accepted(SaslVerdict verdict) => Assert.IsType<SaslVerdict.Accepted>(verdict);

    internal static SaslVerdict.Refused Refused(SaslVerdict verdict) => Assert.IsType<SaslVerdict.Refused>(verdict);

    internal static ScramServer Server(TestUsers users, string kind) => new(ScramHash.Find(kind)!, users.Users, "theirs");

    private static ScramMechanism Client(string kind, string name, string password, bool isToken = false) =>
        new(ScramHash.Find(kind)!, name, password, () => "mine", isToken);

    private static Dictionary<string, string> Challenge(TestUsers users, string name)
    {
        var more = Assert.IsType<SaslVerdict.More>(Server(users, "SCRAM-SHA-256").Hear(Encoding.UTF8.GetBytes($"n,,n={name},r=mine"), 0));
        return Encoding.UTF8.GetString(more.Answer).Split(',').ToDictionary(field => field[..1], field => field[2..]);
    }
}
