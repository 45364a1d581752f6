using System.Text;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.OAuth;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Protocol.Sasl;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Security.Sasl;

/// <summary>Fuzzes the SASL mechanisms. Each must reject malformed input or ask for more, and must never throw.</summary>
public sealed class SaslFuzzTests
{
    private static readonly string[] Seeds =
    [
        "n,,n=alice,r=mine",
        "n,,n=t1,r=mine,tokenauth=true",
        "c=biws,r=minetheirs,p=AAAA",
        "\0alice\0s3cret",
        "n,a=alice,\u0001auth=Bearer eyJhbGciOiJub25lIn0.eyJzdWIiOiJhIiwiZXhwIjoxZTEyfQ.\u0001\u0001",
        "",
    ];

    [Fact]
    [Trait("Category", "Slow")]
    public void Mutated_SASL_messages_never_throw_or_bypass_a_password()
    {
        using var issuer = new TokenIssuer();
        var users = new TestUsers(("alice", "s3cret"));
        users.AddToken("t1", "alice", TestUsers.NowMs + 1);
        var keys = LoadKeys(issuer.Keys);
        var passwords = new Dictionary<string, string> { ["alice"] = "another" };
        var random = new InputFuzzer().Random;
        var seeds = Seeds.Select(Encoding.UTF8.GetBytes).Append(new BearerMechanism(() => issuer.Token()).Begin().Next([])!).ToArray();
        for (var round = 0; round < InputFuzzer.Rounds(40_000); round++)
        {
            ISaslServer server = (round % 4) switch
            {
                0 => ScramServerTests.Server(users, "SCRAM-SHA-256"),
                1 => new PlainServer(passwords),
                2 => new BearerServer(new BearerRules(), keys),
                _ => new BearerServer(new BearerRules(), keys: null),
            };
            for (var step = 0; step < 3; step++)
            {
                var message = Mutate(seeds[random.Next(seeds.Length)], random);
                var result = server.Evaluate(message, TestUsers.NowMs);

                // A mutation may leave a bearer token valid, and unsigned tokens need no secret.
                Assert.True(result is not SaslResult.Accepted || server is BearerServer, $"{result} for {Convert.ToHexString(message)}");
            }
        }
    }

    /// <summary>The claims are mutated before signing, so every token has a valid signature.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public void Token_with_mutated_claims_is_rejected_or_has_a_principal()
    {
        const string Marks = "\"{}[]:,.-0eE\\ ";
        using var issuer = new TokenIssuer();
        var keys = LoadKeys(issuer.Keys);
        var fuzzer = new InputFuzzer();
        string[] headers =
        [
            $$"""{"alg":"ES256","kid":"ec-{{issuer.KeyId}}"}""",
            """{"alg":"ES256"}""",
            """{"alg":"none","crit":["exp"]}""",
        ];
        var (now, accepted) = (TestUsers.NowMs / 1000, 0);
        string[] claims =
        [
            $$"""{"sub":"alice","iat":{{now}},"exp":{{now + 600}},"aud":["a",7,{"b":null}]}""",
            $$"""{"sub":"\uD83D\uDE00","iat":{{now}}.5,"exp":{{now}}e0,"nbf":-1e400}""",
        ];
        for (var round = 0; round < InputFuzzer.Rounds(3_000); round++)
        {
            var token = issuer.Sign(round % 3 == 0 ? fuzzer.Mutate(headers, Marks) : headers[0], fuzzer.Mutate(claims, Marks), "ES256");
            var result = new BearerServer(new BearerRules(), keys).Evaluate(
                new BearerMechanism(() => token).Begin().Next([])!,
                TestUsers.NowMs
            );
            accepted += result is SaslResult.Accepted ? 1 : 0;
            Assert.True(result is not SaslResult.Accepted { Principal.Name: "" }, token);
        }

        Assert.NotEqual(0, accepted);
    }

    /// <summary>The JWKS document may come from a broken issuer or an impostor.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public void Mutated_JWKS_documents_are_parsed_or_rejected()
    {
        using var issuer = new TokenIssuer();
        var fuzzer = new InputFuzzer();
        var messages = ((string[])["ES256", "PS512"])
            .Select(algorithm => new BearerMechanism(() => issuer.Token(algorithm)).Begin().Next([])!)
            .ToList();
        var results = new HashSet<bool>();
        string[] documents = [Encoding.UTF8.GetString(issuer.Keys)];
        for (var round = 0; round < InputFuzzer.Rounds(3_000); round++)
        {
            var document = Encoding.UTF8.GetBytes(fuzzer.Mutate(documents, "\"{}[]:,A-_"));
            var keys = LoadKeys(document);
            results.UnionWith(
                messages.Select(message =>
                    new BearerServer(new BearerRules(), keys).Evaluate(message, TestUsers.NowMs) is SaslResult.Accepted
                )
            );
        }

        Assert.Equal(2, results.Count);
    }

    private static SigningKeys LoadKeys(byte[] document)
    {
        var host = new PumpHost();
        var keys = new SigningKeys(done => done(document, null), new Loop("keys", host, host), host, long.MaxValue, 1, _ => { });
        keys.Refresh(() => { });
        return keys;
    }

    private static byte[] Mutate(byte[] seed, Random random)
    {
        var bytes = seed.ToList();
        for (var changes = random.Next(1, 6); changes > 0; changes--)
        {
            var at = random.Next(bytes.Count + 1);
            switch (random.Next(4))
            {
                case 0 when at < bytes.Count:
                    bytes[at] = (byte)random.Next(256);
                    break;
                case 1 when at < bytes.Count:
                    bytes.RemoveAt(at);
                    break;
                case 2:
                    bytes.Insert(at, ",=\0\u0001.n"u8[random.Next(6)]);
                    break;
                default:
                    bytes.InsertRange(at, bytes.GetRange(0, random.Next(bytes.Count + 1)));
                    break;
            }
        }

        return [.. bytes];
    }
}
