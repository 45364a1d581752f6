using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Barnabas.Conformance.Support;
using Barnabas.Shared;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Barnabas.Conformance.Security;

/// <summary>Tests a broker that requires SASL with Kafka's tools and the command line.</summary>
public sealed class SaslTests : IDisposable
{
    private readonly TempFolder folder = new();
    private readonly KafkaTools tools = new();
    private readonly Lazy<BrokerProcess> broker = new(() => BrokerProcess.Start(SaslSettings.Broker()));

    private string Bootstrap => broker.Value.Bootstrap;

    [BrokerFact(Need.Kafka)]
    public void Kafkas_tools_authenticate_with_each_mechanism_and_fail_with_a_wrong_password()
    {
        var admin = SaslSettings.Write(folder, "admin", SaslSettings.Client("PLAIN"));
        Tool(admin, "topics", "--create", "--topic", "t");
        foreach (var config in (string[])["SCRAM-SHA-256=[iterations=8192,password=pw]", "SCRAM-SHA-512=[password=pw]"])
        {
            Assert.Contains(
                "Completed updating config for user carol",
                Tool(admin, "configs", "--alter", "--entity-type", "users", "--entity-name", "carol", "--add-config", config)
            );
        }

        Assert.Contains(
            "SCRAM-SHA-256=iterations=8192",
            Tool(admin, "configs", "--describe", "--entity-type", "users", "--entity-name", "carol")
        );
        foreach (var mechanism in (string[])["SCRAM-SHA-256", "SCRAM-SHA-512"])
        {
            Assert.Equal(
                "t\n",
                Tool(SaslSettings.Write(folder, mechanism, SaslSettings.Client(mechanism, "carol", "pw")), "topics", "--list")
            );
            var rejected = Run(SaslSettings.Write(folder, "wrong", SaslSettings.Client(mechanism, "carol", "PW")), "topics", "--list");
            Assert.Contains($"invalid credentials with SASL mechanism {mechanism}", rejected.Text + rejected.Errors);
        }

        Tool(admin, "configs", "--alter", "--entity-type", "users", "--entity-name", "carol", "--delete-config", "SCRAM-SHA-256");
        var deleted = Run(SaslSettings.Write(folder, "gone", SaslSettings.Client("SCRAM-SHA-256", "carol", "pw")), "topics", "--list");
        Assert.Contains("invalid credentials", deleted.Text + deleted.Errors);
    }

    [BrokerFact(Need.Kafka)]
    public void Kafkas_delegation_token_tool_works_unchanged()
    {
        var admin = SaslSettings.Write(folder, "admin", SaslSettings.Client("PLAIN"));
        var created = Tool(admin, "delegation-tokens", "--create", "--max-life-time-period", "-1", "--renewer-principal", "User:bob");
        var row = created
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)[^1]
            .Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        var (id, hmac) = (row[0], row[1]);
        var program = SaslSettings.Write(folder, "program", SaslSettings.Client("SCRAM-SHA-256", id, hmac, " tokenauth=\"true\""));
        Assert.Contains("ApiVersions", Tool(program, "broker-api-versions"));
        Assert.Contains(id, Tool(admin, "delegation-tokens", "--describe", "--owner-principal", $"User:{SaslSettings.User}"));
        Tool(admin, "delegation-tokens", "--renew", "--renew-time-period", "-1", "--hmac", hmac);
        Tool(admin, "delegation-tokens", "--expire", "--expiry-time-period", "-1", "--hmac", hmac);
        Assert.NotEqual(0, Run(program, "topics", "--list").ExitCode);
    }

    /// <summary>This runs against the native program, because trimming could remove code that token validation needs.</summary>
    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Signed_token_is_accepted_unless_its_key_issuer_or_audience_is_wrong()
    {
        const string Issuer = "https://id.example.org";
        using RSA rsa = RSA.Create(2048),
            forged = RSA.Create(2048);
        using var curve = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (r, c) = (JsonWebKeyConverter.ConvertFromRSASecurityKey(new(rsa)), JsonWebKeyConverter.ConvertFromECDsaSecurityKey(new(curve)));
        File.WriteAllText(
            folder.At("keys"),
            JsonSerializer.Serialize(
                new
                {
                    keys = new object[]
                    {
                        new
                        {
                            kty = "RSA",
                            n = r.N,
                            e = r.E,
                        },
                        new
                        {
                            kty = "EC",
                            crv = c.Crv,
                            x = c.X,
                            y = c.Y,
                        },
                    },
                }
            )
        );
        using var strict = BrokerProcess.Start(
            BrokerKind.Barnabas,
            new Dictionary<string, string>(SaslSettings.Broker())
            {
                ["sasl.oauthbearer.jwks.endpoint.url"] = new Uri(folder.At("keys")).AbsoluteUri,
                ["sasl.oauthbearer.expected.issuer"] = Issuer,
                ["sasl.oauthbearer.expected.audience"] = "kafka",
            }
        );
        var file = SaslSettings.Write(
            folder,
            "dave",
            "security.protocol=SASL_PLAINTEXT",
            "sasl.mechanism=OAUTHBEARER",
            $"sasl.oauthbearer.token.endpoint.url={new Uri(folder.At("token")).AbsoluteUri}"
        );
        var valid = new SigningCredentials(new RsaSecurityKey(rsa), "RS256");
        List(valid).Succeeded();
        List(new(new ECDsaSecurityKey(curve), "ES256")).Succeeded();
        Assert.All(
            [
                List(new(new RsaSecurityKey(forged), "RS256")),
                List(valid, issuer: "https://other.example.org"),
                List(valid, audience: "mail"),
            ],
            rejected => Assert.Contains("invalid_token", rejected.Errors)
        );

        CommandResult List(SigningCredentials key, string issuer = Issuer, string audience = "kafka")
        {
            File.WriteAllText(
                folder.At("token"),
                new JsonWebTokenHandler().CreateToken(
                    new SecurityTokenDescriptor
                    {
                        Issuer = issuer,
                        Audience = audience,
                        Claims = new Dictionary<string, object> { ["sub"] = "dave" },
                        SigningCredentials = key,
                    }
                )
            );
            return Command.Run(Checkout.Program, ["topic", "list", "--brokers", strict.Bootstrap, "--command-config", file]);
        }
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void User_commands_list_add_and_remove_users()
    {
        var file = SaslSettings.Write(folder, "admin", SaslSettings.Client("PLAIN"));
        string[] access = ["--brokers", Bootstrap, "--command-config", file];
        Command.Run(Checkout.Program, ["user", "add", "carol", .. access], Encoding.UTF8.GetBytes("first\n")).Succeeded();
        Assert.Contains("carol", Command.Run(Checkout.Program, ["user", "list", .. access]).Succeeded().Text);
        Assert.Equal(0, List("first").ExitCode);
        Assert.Contains("already exists", Command.Run(Checkout.Program, ["user", "add", "carol", .. access], "x\n"u8.ToArray()).Errors);
        Command.Run(Checkout.Program, ["user", "password", "carol", .. access], "second\n"u8.ToArray()).Succeeded();
        Assert.Contains("invalid credentials", List("first").Errors);
        Assert.Equal(0, List("second").ExitCode);
        Command.Run(Checkout.Program, ["user", "remove", "carol", .. access]).Succeeded();
        Assert.Contains("invalid credentials", List("second").Errors);
        Assert.DoesNotContain("second", broker.Value.Process.Output);

        CommandResult List(string password) =>
            Command.Run(
                Checkout.Program,
                [
                    "topic",
                    "list",
                    "--brokers",
                    Bootstrap,
                    "--command-config",
                    SaslSettings.Write(folder, password, SaslSettings.Client("SCRAM-SHA-512", "carol", password)),
                ]
            );
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Health_and_can_stop_commands_authenticate()
    {
        var file = SaslSettings.Write(folder, "admin", SaslSettings.Client("PLAIN"));
        Command.Run(Checkout.Program, ["health", "--bootstrap", Bootstrap]).Succeeded();
        Command.Run(Checkout.Program, ["health", "--bootstrap", Bootstrap, "--command-config", file]).Succeeded();
        var wrong = SaslSettings.Write(folder, "wrong", SaslSettings.Client("PLAIN", password: "wrong"));
        Assert.Contains(
            "invalid credentials with SASL mechanism PLAIN",
            Command.Run(Checkout.Program, ["health", "--bootstrap", Bootstrap, "--command-config", wrong]).Errors
        );
        Assert.StartsWith(
            "no",
            Command.Run(Checkout.Program, ["cluster", "can-stop", "1", "--brokers", Bootstrap, "--command-config", file]).Text
        );
    }

    public void Dispose()
    {
        tools.Dispose();
        folder.Dispose();
        if (broker.IsValueCreated)
        {
            broker.Value.Dispose();
        }
    }

    private string Tool(string file, string name, params string[] arguments) => Run(file, name, arguments).Succeeded().Text;

    private CommandResult Run(string file, string name, params string[] arguments) =>
        tools.RunWithInput("", name, ["--bootstrap-server", Bootstrap, "--command-config", file, .. arguments]);
}
