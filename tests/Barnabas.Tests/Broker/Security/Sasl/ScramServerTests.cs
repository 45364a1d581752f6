using System.Text;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Cluster.Security;
using Barnabas.Messages;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Tests.Broker.Security.Sasl;

public sealed class ScramServerTests
{
    public static TheoryData<string> Kinds => ["SCRAM-SHA-256", "SCRAM-SHA-512"];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Only_the_correct_password_is_accepted(string kind)
    {
        var users = new TestUsers(("alice", "s3cret"), ("a,b=c", "pä€ssword"));
        Assert.Equal(
            new Principal("User", "alice"),
            AssertAccepted(users.Exchange(Server(users, kind), Client(kind, "alice", "s3cret"))).Principal
        );
        Assert.Equal("a,b=c", AssertAccepted(users.Exchange(Server(users, kind), Client(kind, "a,b=c", "pä€ssword"))).Principal.Name);
        Assert.Equal("the password is wrong", AssertRejected(users.Exchange(Server(users, kind), Client(kind, "alice", "S3cret"))).Reason);
        Assert.Equal("the user does not exist", AssertRejected(users.Exchange(Server(users, kind), Client(kind, "bob", "s3cret"))).Reason);
    }

    [Fact]
    public void Unknown_user_is_indistinguishable_from_a_wrong_password()
    {
        var users = new TestUsers(("alice", "s3cret"));
        var (known, unknown) = (GetChallenge(users, "alice"), GetChallenge(users, "bob"));
        Assert.Equal(known["s"].Length, unknown["s"].Length);
        Assert.Equal(known["i"], unknown["i"]);
        Assert.All(Convert.FromBase64String(unknown["s"]), digit => Assert.Contains(digit, ScramHash.SaltDigits.ToArray()));

        // The salt is the same on every attempt and on every broker.
        Assert.Equal(unknown["s"], GetChallenge(users, "bob")["s"]);
        Assert.Equal(unknown["s"], GetChallenge(new TestUsers { Image = users.Image }, "bob")["s"]);
        Assert.NotEqual(unknown["s"], GetChallenge(users, "carol")["s"]);
        foreach (var name in new[] { "alice", "bob" })
        {
            Assert.Null(
                AssertRejected(users.Exchange(Server(users, "SCRAM-SHA-256"), Client("SCRAM-SHA-256", name, "guess"))).ClientMessage
            );
        }
    }

    [Fact]
    public void Unknown_users_mimic_the_credential_parameters_of_real_users()
    {
        var users = new TestUsers();
        Set(users, "admin", ScramHash.Sha512, BootstrapUser.NewSalt(), 5000);
        Set(users, "alice", ScramHash.Sha256, [(byte)'1', .. BootstrapUser.NewSalt()], 8192);
        Set(users, "bob", ScramHash.Sha256, new byte[64], 4096);
        var seen = Enumerable.Range(0, 40).Select(i => users.Users.Find(ScramHash.Sha256, $"nobody{i}")).ToList();
        Assert.Equal([(4096, 64), (8192, 26)], seen.Select(secret => (secret.Iterations, secret.Salt.Length)).Distinct().Order());
        Assert.All(seen, secret =>
            Assert.True(secret.Salt.Length == 26 ? secret.Salt[0] == '1' : !secret.Salt.Take(32).SequenceEqual(secret.Salt.Skip(32)))
        );
        Set(users, "admin", ScramHash.Sha512, BootstrapUser.NewSalt(), 6000);
        Assert.Equal(6000, users.Users.Find(ScramHash.Sha512, "alice").Iterations);
    }

    [Fact]
    public void Salt_of_an_unknown_user_depends_on_the_cluster_but_not_on_passwords()
    {
        var salt = GetChallenge(new TestUsers(("alice", "s3cret")), "bob")["s"];
        Assert.Equal(salt, GetChallenge(new TestUsers(("alice", "other"), ("admin", "new")), "bob")["s"]);
        Assert.NotEqual(salt, GetChallenge(new TestUsers(("alice", "s3cret")) { ClusterId = "other" }, "bob")["s"]);
    }

    [Fact]
    public void Token_lookup_does_not_reveal_which_users_or_tokens_exist()
    {
        var (users, hash) = (new TestUsers(), ScramHash.Sha256);
        Assert.NotEqual(users.Users.Find(hash, "t1").Salt, users.Users.FindToken(hash, "t1", 0)!.Salt);
        Set(users, "alice", hash, new byte[16], 8192);
        var unknown = users.Users.FindToken(hash, "t1", 0)!;
        AssertAccepted(
            users.Exchange(Server(users, hash.Name), Client(hash.Name, "t1", users.AddToken("t1", "alice", long.MaxValue), isToken: true))
        );
        var known = users.Users.FindToken(hash, "t1", 0)!;
        Assert.Equal(known.Salt, unknown.Salt);
        Assert.Equal(known.Iterations, unknown.Iterations);
    }

    /// <summary>librdkafka before 2.6.1 repeats its nonce, and computes the proof over that message.</summary>
    [Fact]
    public void Repeated_client_nonce_is_accepted()
    {
        var users = new TestUsers(("alice", "s3cret"));
        var hash = ScramHash.Sha256;
        var server = Server(users, hash.Name);
        var first = "n=alice,r=mine";
        var challenge = Encoding.UTF8.GetString(((SaslResult.Challenge)server.Evaluate(Encoding.UTF8.GetBytes($"n,,{first}"), 0)).Message);
        var salted = hash.SaltPassword("s3cret", Convert.FromBase64String(ScramText.Field(challenge, "s")!), 4096);
        var last = $"c=biws,r=mine{ScramText.Field(challenge, "r")}";
        var proof = ScramHash.Xor(hash.ClientKey(salted), hash.Sign(hash.StoredKey(hash.ClientKey(salted)), $"{first},{challenge},{last}"));
        Assert.Equal(
            "alice",
            AssertAccepted(server.Evaluate(Encoding.UTF8.GetBytes($"{last},p={Convert.ToBase64String(proof)}"), 0)).Principal.Name
        );
    }

    /// <summary>CVE-2024-56128: the nonce was not verified. CVE-2017-12610: a user could impersonate another.</summary>
    [Theory]
    [InlineData("r=mine", "r=mineX", "nonce does not match")]
    [InlineData("c=biws", "c=cD10bHMs", "channel binding does not match")]
    [InlineData("n,,", "n,a=admin,", "authorization ID of another")]
    [InlineData("n,,", "p=tls-unique,,", "bind")]
    [InlineData(",p=", ",q=", "is malformed")]
    [InlineData(",p=", ",p=AAAA", "is malformed")]
    [InlineData("n,,", "x,,", "is malformed")]
    [InlineData("n,,n=alice", "n,,n=al=ice", "is malformed")]
    public void Tampered_message_is_rejected(string part, string changed, string reason)
    {
        var users = new TestUsers(("alice", "s3cret"), ("admin", "other"));
        var isFirst = part.StartsWith('n');
        var result = users.Exchange(Server(users, "SCRAM-SHA-256"), Client("SCRAM-SHA-256", "alice", "s3cret"), message =>
            message.StartsWith("n,", StringComparison.Ordinal) == isFirst
                ? message.Replace(part, changed, StringComparison.Ordinal)
                : message
        );
        Assert.Contains(reason, AssertRejected(result).Reason);
    }

    [Fact]
    public void Delegation_token_authenticates_its_owner_until_it_expires()
    {
        var users = new TestUsers(("alice", "s3cret"));
        var (good, old) = (users.AddToken("t1", "alice", TestUsers.NowMs + 5000), users.AddToken("t2", "alice", TestUsers.NowMs - 1));
        var accepted = AssertAccepted(users.Exchange(Server(users, "SCRAM-SHA-512"), Client("SCRAM-SHA-512", "t1", good, isToken: true)));
        Assert.Equal(
            (new Principal("User", "alice"), true, TestUsers.NowMs + 5000),
            (accepted.Principal, accepted.IsDelegationToken, accepted.ExpiresAtMs)
        );
        Assert.Equal("the token has expired", Reason("t2", old));
        Assert.Equal("the token does not exist", Reason("t3", good));
        Assert.Equal("the password is wrong", Reason("t1", old));

        // Token IDs and user names are separate namespaces.
        Assert.Equal(
            "the user does not exist",
            AssertRejected(users.Exchange(Server(users, "SCRAM-SHA-256"), Client("SCRAM-SHA-256", "t1", good))).Reason
        );
        Assert.Equal("the token does not exist", Reason("alice", "s3cret"));

        string Reason(string id, string key) =>
            AssertRejected(users.Exchange(Server(users, "SCRAM-SHA-256"), Client("SCRAM-SHA-256", id, key, isToken: true))).Reason;
    }

    internal static SaslResult.Accepted AssertAccepted(SaslResult result) => Assert.IsType<SaslResult.Accepted>(result);

    internal static SaslResult.Rejected AssertRejected(SaslResult result) => Assert.IsType<SaslResult.Rejected>(result);

    internal static ScramServer Server(TestUsers users, string kind) => new(ScramHash.Find(kind)!, users.Users, "theirs");

    private static ScramMechanism Client(string kind, string name, string password, bool isToken = false) =>
        new(ScramHash.Find(kind)!, name, password, () => "mine", isToken);

    private static void Set(TestUsers users, string name, ScramHash hash, byte[] salt, int iterations) =>
        users.Image = users.Image.With(
            (UserScramCredentialRecord)BootstrapUser.CreateRecord(hash, name, "s3cret", salt, iterations).Message
        );

    private static Dictionary<string, string> GetChallenge(TestUsers users, string name)
    {
        var more = Assert.IsType<SaslResult.Challenge>(
            Server(users, "SCRAM-SHA-256").Evaluate(Encoding.UTF8.GetBytes($"n,,n={name},r=mine"), 0)
        );
        return Encoding.UTF8.GetString(more.Message).Split(',').ToDictionary(field => field[..1], field => field[2..]);
    }
}
