using System.Text;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Sasl;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.Security.Sasl;

/// <summary>Tests a node whose listener requires SASL authentication.</summary>
public sealed class SaslAuthenticationTests
{
    private const string Module = "org.apache.kafka.common.security.plain.PlainLoginModule";

    private static readonly string[] Settings =
    [
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        $"listener.name.sasl_plaintext.plain.sasl.jaas.config={Module} required user_alice=\"s3cret\" user_bob=\"other\";",
    ];

    [Fact]
    [ConfigKey("sasl.enabled.mechanisms"), ConfigKey("sasl.jaas.config")]
    public async Task Only_authenticated_clients_are_served()
    {
        await using var node = await TestNode.Start(Settings);
        using (var unauthenticated = node.Connect())
        {
            Assert.Equal(ErrorCode.None, unauthenticated.Call<ApiVersionsResponse>(VersionsRequest, 3).ErrorCode);
            Assert.False(unauthenticated.IsServed());
            Assert.Contains("sent Metadata before authenticating; set security.protocol=SASL_PLAINTEXT on the client", node.Log);
        }

        using (var guesser = node.Connect())
        {
            var rejected = guesser.Authenticate(SaslClient.Plain("alice", "wrong"));
            Assert.Equal(
                (
                    ErrorCode.SaslAuthenticationFailed,
                    "Authentication failed: invalid credentials with SASL mechanism PLAIN. " + "Check them and retry."
                ),
                (rejected.ErrorCode, rejected.ErrorMessage)
            );
            Assert.Null(guesser.Receive());
        }

        using var alice = node.Connect();
        Assert.Equal((ErrorCode.None, 0), GetOutcome(alice.Authenticate(SaslClient.Plain("alice", "s3cret"))));
        Assert.True(alice.IsServed());
        Assert.DoesNotContain("s3cret", node.Log);
        Assert.Contains("alice", node.Log);
    }

    [Fact]
    public async Task Salt_of_an_unknown_user_is_stable_across_restarts()
    {
        await using var node = await TestNode.Start(Settings);
        var before = Salt();
        await node.Stop();
        await node.Start();
        Assert.Equal(before, Salt());

        string Salt()
        {
            using var client = node.Connect();
            client.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "SCRAM-SHA-256" }, 1);
            var response = client.Call<SaslAuthenticateResponse>(
                new SaslAuthenticateRequest { AuthBytes = "n,,n=nobody,r=abcdef"u8.ToArray() },
                2
            );
            return Encoding.UTF8.GetString(response.AuthBytes).Split(",s=")[1];
        }
    }

    [Fact]
    public async Task Deleted_JAAS_file_does_not_stop_the_node_at_the_next_config_change()
    {
        using var folder = new TempFolder();
        File.WriteAllText(folder.At("jaas"), $"KafkaServer {{ {Module} required user_alice=\"s3cret\"; }};");
        await using var node = await TestNode.Start(
            Settings[0],
            "sasl.enabled.mechanisms=PLAIN",
            $"barnabas.jaas.file={folder.At("jaas")}"
        );
        File.Delete(folder.At("jaas"));
        using var first = node.Connect();
        first.Authenticate(SaslClient.Plain("alice", "s3cret"));
        var change = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 4,
                    ResourceName = "",
                    Configs = [new() { Name = "max.connections", Value = "99" }],
                },
            ],
        };
        Assert.Equal(ErrorCode.None, first.Call<IncrementalAlterConfigsResponse>(change, 1).Responses[0].ErrorCode);
        await TestServer.Until(() => node.Log.Contains("keeping the previous SASL settings", StringComparison.Ordinal));
        using var second = node.Connect();
        Assert.Equal(ErrorCode.None, second.Authenticate(SaslClient.Plain("alice", "s3cret")).ErrorCode);
    }

    /// <summary>Sends every API that authentication does not need, both on a new connection and after the SASL handshake.</summary>
    [Fact]
    public async Task No_API_responds_before_authentication()
    {
        await using var node = await TestNode.Start(Settings);
        foreach (var api in Enum.GetValues<ApiKey>().Where(api => api is not (ApiKey.ApiVersions or ApiKey.SaslHandshake)))
        {
            using var client = node.Connect();
            client.Send(TestClient.Frame(api, ApiTable.Get(api).Highest, 1, new byte[100]));
            Assert.True(client.Receive() is null, $"{api} received a response");
            if (api != ApiKey.SaslAuthenticate)
            {
                using var half = node.Connect();
                half.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 1);
                half.Send(TestClient.Frame(api, ApiTable.Get(api).Highest, 1, new byte[100]));
                Assert.True(half.Receive() is null, $"{api} received a response");
            }
        }
    }

    [Fact]
    public async Task Second_SaslHandshake_closes_the_connection()
    {
        await using var node = await TestNode.Start(Settings);
        using var client = node.Connect();
        client.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 1);
        Assert.Equal(
            ErrorCode.IllegalSaslState,
            client.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "SCRAM-SHA-256" }, 1).ErrorCode
        );
        Assert.Null(client.Receive());
    }

    [Fact]
    public async Task Handshake_version_0_authenticates_with_raw_tokens()
    {
        await using var node = await TestNode.Start(Settings);
        AddUser(node, "carol", "pw");
        using var alice = node.Connect();
        Assert.True(alice.AuthenticateWithRawTokens(SaslClient.Plain("alice", "s3cret")));
        Assert.True(alice.IsServed());
        using var carol = node.Connect();
        Assert.True(carol.AuthenticateWithRawTokens(SaslClient.Scram("carol", "pw")));
        Assert.True(carol.IsServed());
        using var guesser = node.Connect();
        Assert.False(guesser.AuthenticateWithRawTokens(SaslClient.Plain("alice", "wrong")));
    }

    [Fact]
    public async Task Unsupported_mechanism_returns_the_enabled_mechanisms()
    {
        await using var node = await TestNode.Start(Settings);
        using var client = node.Connect();
        var response = client.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "GSSAPI" }, 1);
        Assert.Equal(ErrorCode.UnsupportedSaslMechanism, response.ErrorCode);
        Assert.Equal(["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"], response.Mechanisms);
        Assert.Null(client.Receive());
    }

    [Fact]
    [ConfigKey("connections.max.reauth.ms")]
    public async Task Session_expires_after_its_lifetime_unless_reauthenticated()
    {
        var time = new ManualTime();
        await using var node = TestNode.With(
            ["data"],
            [
                .. Settings,
                "listener.name.sasl_plaintext.plain.connections.max.reauth.ms=10000",
                "connection.failed.authentication.delay.ms=0",
            ]
        );
        node.Time = time;
        await node.Start();
        using var alice = node.Connect();
        Assert.Equal((ErrorCode.None, 10_000), GetOutcome(alice.Authenticate(SaslClient.Plain("alice", "s3cret"))));
        Assert.True(alice.IsServed());
        time.Advance(TimeSpan.FromSeconds(9));
        Assert.Equal((ErrorCode.None, 10_000), GetOutcome(alice.Authenticate(SaslClient.Plain("alice", "s3cret"))));
        time.Advance(TimeSpan.FromSeconds(9));
        Assert.True(alice.IsServed());
        time.Advance(TimeSpan.FromSeconds(2));
        Assert.False(alice.IsServed());

        // Reauthentication cannot change the mechanism.
        using var moving = node.Connect();
        moving.Authenticate(SaslClient.Plain("alice", "s3cret"));
        Assert.Equal(
            ErrorCode.UnsupportedSaslMechanism,
            moving.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "SCRAM-SHA-256" }, 1).ErrorCode
        );
        Assert.Null(moving.Receive());

        // Reauthentication cannot change the principal.
        using var changing = node.Connect();
        changing.Authenticate(SaslClient.Plain("alice", "s3cret"));
        Assert.Contains("Open a new one for User:bob", changing.Authenticate(SaslClient.Plain("bob", "other")).ErrorMessage);
        Assert.Null(changing.Receive());
    }

    [Fact]
    public async Task Pending_responses_are_sent_after_the_session_expires()
    {
        var time = new ManualTime();
        await using var node = TestNode.With(["data"], [.. Settings, "connections.max.reauth.ms=5000", "num.network.threads=1"]);
        node.Time = time;
        await node.Start();
        using var alice = node.Connect();
        alice.Authenticate(SaslClient.Plain("alice", "s3cret"));
        var creation = new CreateTopicsRequest
        {
            TimeoutMs = 30_000,
            Topics =
            [
                new()
                {
                    Name = "t",
                    NumPartitions = 1,
                    ReplicationFactor = 1,
                },
            ],
        };
        Assert.Equal(ErrorCode.None, alice.Call<CreateTopicsResponse>(creation, 7).Topics[0].ErrorCode);
        var fetch = new FetchRequest
        {
            MaxWaitMs = 8000,
            MinBytes = 1,
            MaxBytes = 1000,
            Topics =
            [
                new()
                {
                    Topic = "t",
                    Partitions =
                    [
                        new()
                        {
                            Partition = 0,
                            CurrentLeaderEpoch = -1,
                            PartitionMaxBytes = 1000,
                        },
                    ],
                },
            ],
        };
        alice.Send([
            .. TestClient.Frame(ApiKey.Fetch, 12, 1, MessageCodec.Encode(fetch, 12)),
            .. TestClient.Frame(ApiKey.Metadata, 12, 2, MessageCodec.Encode(new MetadataRequest { Topics = [] }, 12)),
        ]);

        // There is one I/O loop, so it has read alice's requests once it has served a later client.
        using var bob = node.Connect();
        bob.Authenticate(SaslClient.Plain("bob", "other"));
        Assert.True(bob.IsServed());
        time.Advance(TimeSpan.FromSeconds(6));
        alice.Send(TestClient.Frame(ApiKey.Metadata, 12, 3, MessageCodec.Encode(new MetadataRequest { Topics = [] }, 12)));
        time.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(1, TestClient.GetCorrelationId(alice.Receive()));
        Assert.Equal(2, TestClient.GetCorrelationId(alice.Receive()));
        Assert.Null(alice.Receive());
    }

    /// <summary>CVE-2022-34917: unauthenticated clients could exhaust memory.</summary>
    [Fact]
    [ConfigKey("sasl.server.max.receive.size")]
    public async Task Unauthenticated_connections_have_a_size_and_a_time_limit()
    {
        var time = new ManualTime();
        await using var node = TestNode.With(["data"], [.. Settings, "sasl.server.max.receive.size=1000"]);
        node.Time = time;
        await node.Start();
        using (var large = node.Connect())
        {
            large.Send([0, 0, 4, 0]);
            Assert.Null(large.Receive());
        }

        // Sending one byte at a time does not extend the time limit.
        using var slow = node.Connect();
        using var alice = node.Connect();
        alice.Authenticate(SaslClient.Plain("alice", "s3cret"));

        // The time limit starts when the connection is accepted.
        slow.Call<ApiVersionsResponse>(new ApiVersionsRequest { ClientSoftwareName = "slow", ClientSoftwareVersion = "1" }, 3);
        slow.Send([0, 0, 0, 100]);
        for (var second = 0; second < 29; second++)
        {
            slow.Send([0]);
            time.Advance(TimeSpan.FromSeconds(1));
        }

        time.Advance(TimeSpan.FromSeconds(2));
        Assert.Null(slow.Receive());
        Assert.True(alice.IsServed());
    }

    [Fact]
    [ConfigKey("connection.failed.authentication.delay.ms")]
    [Trait("Category", "Slow")]
    public async Task Failed_authentication_response_is_delayed()
    {
        var time = new ManualTime();
        await using var node = TestNode.With(["data"], [.. Settings, "connection.failed.authentication.delay.ms=700"]);
        node.Time = time;
        await node.Start();
        using var guesser = node.Connect();
        var response = Task.Run(() => guesser.Authenticate(SaslClient.Plain("alice", "wrong")));
        var from = time.GetUtcNow();
        await Polling.Until(
            () => response.IsCompleted,
            () =>
            {
                // Advance slowly, because an unauthenticated connection is closed after 30 s.
                Thread.Sleep(1);
                time.Advance(TimeSpan.FromMilliseconds(10));
            },
            "a response"
        );
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, (await response).ErrorCode);
        Assert.True(time.GetUtcNow() - from >= TimeSpan.FromMilliseconds(700));
    }

    /// <summary>
    /// Pipelining must not speed up password guessing. The first failure closes the connection, and later requests are not processed.
    /// </summary>
    [Fact]
    public async Task Pipelined_requests_after_a_failed_authentication_are_ignored()
    {
        await using var node = await TestNode.Start([.. Settings, "auto.create.topics.enable=true"]);
        using var guesser = node.Connect();
        guesser.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 1);
        guesser.Send([
            .. new[] { "wrong", "s3cret" }.SelectMany(
                (password, i) =>
                    TestClient.Frame(
                        ApiKey.SaslAuthenticate,
                        2,
                        i,
                        MessageCodec.Encode(
                            new SaslAuthenticateRequest { AuthBytes = System.Text.Encoding.UTF8.GetBytes($"\0alice\0{password}") },
                            2
                        )
                    )
            ),
            .. TestClient.Frame(
                ApiKey.Metadata,
                12,
                3,
                MessageCodec.Encode(new MetadataRequest { Topics = [new() { Name = "guessed" }], AllowAutoTopicCreation = true }, 12)
            ),
        ]);
        Assert.Equal(0, TestClient.GetCorrelationId(guesser.Receive()));
        Assert.Null(guesser.Receive());
        using var alice = node.Connect();
        alice.Authenticate(SaslClient.Plain("alice", "s3cret"));
        Assert.Empty(alice.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12).Topics);
    }

    [Fact]
    public async Task Audit_log_records_the_claimed_user_name_on_one_line()
    {
        await using var node = TestNode.With(["data"], Settings);
        node.Settings.Add($"barnabas.audit.file={node.At("audit.jsonl")}");
        await node.Start();
        using var guesser = node.Connect();
        guesser.Authenticate(SaslClient.Plain("eve\n{\"outcome\":\"allowed\"}", "s3cret"));
        await TestServer.Until(() => File.Exists(node.At("audit.jsonl")) && File.ReadAllText(node.At("audit.jsonl")).EndsWith('\n'));
        var line = System.Text.Json.JsonDocument.Parse(Assert.Single(File.ReadAllLines(node.At("audit.jsonl")))).RootElement;
        string? Text(string name) => line.GetProperty(name).GetString();
        Assert.Equal(
            ("login failed", "eve\n{\"outcome\":\"allowed\"}", "127.0.0.1", "PLAIN", "the user does not exist"),
            (Text("outcome"), Text("principal"), Text("host"), Text("mechanism"), Text("reason"))
        );
    }

    [Fact]
    public async Task SCRAM_between_controllers_is_rejected_at_startup()
    {
        const string Scram = "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"node\" password=\"s3cret\";";
        var node = TestNode.With(
            ["data"],
            "process.roles=broker,controller",
            "node.id=1",
            "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:19093",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "controller.quorum.voters=1@127.0.0.1:19093,2@127.0.0.1:19094",
            "sasl.mechanism.controller.protocol=SCRAM-SHA-512",
            "listener.name.controller.sasl.enabled.mechanisms=SCRAM-SHA-512",
            $"listener.name.controller.scram-sha-512.sasl.jaas.config={Scram}"
        );
        var startupError = await node.AssertStartupFails();
        Assert.Contains("controllers cannot use to authenticate to each other", startupError);
        Assert.Contains("use PLAIN with SASL_SSL, or SSL with client certificates", startupError);
        Assert.DoesNotContain("s3cret", startupError);
    }

    [Fact]
    [ConfigKey("delegation.token.secret.key"), ConfigKey("delegation.token.max.lifetime.ms"), ConfigKey("delegation.token.expiry.time.ms")]
    public async Task Delegation_token_is_created_used_renewed_and_expired()
    {
        await using var node = await TestNode.Start([
            .. Settings,
            "delegation.token.secret.key=k",
            "delegation.token.max.lifetime.ms=100000",
            "delegation.token.expiry.time.ms=50000",
        ]);
        using var alice = node.Connect();
        alice.Authenticate(SaslClient.Plain("alice", "s3cret"));
        var created = alice.Call<CreateDelegationTokenResponse>(
            new CreateDelegationTokenRequest
            {
                Renewers = [new() { PrincipalType = "User", PrincipalName = "bob" }],
                MaxLifetimeMs = long.MaxValue,
            },
            3
        );
        Assert.Equal(
            (ErrorCode.None, "alice", 100_000, 50_000),
            (
                created.ErrorCode,
                created.PrincipalName,
                created.MaxTimestampMs - created.IssueTimestampMs,
                created.ExpiryTimestampMs - created.IssueTimestampMs
            )
        );
        using (var program = node.Connect())
        {
            var token = SaslClient.Scram(created.TokenId, Convert.ToBase64String(created.Hmac), isToken: true);
            var response = program.Authenticate(token);
            Assert.Equal(ErrorCode.None, response.ErrorCode);
            Assert.InRange(response.SessionLifetimeMs, 1, 50_000);
            Assert.True(program.IsServed());

            // A token that could create tokens would never expire.
            Assert.Equal(
                ErrorCode.DelegationTokenRequestNotAllowed,
                program.Call<CreateDelegationTokenResponse>(new CreateDelegationTokenRequest { Renewers = [] }, 3).ErrorCode
            );
        }

        using (var bob = node.Connect())
        {
            bob.Authenticate(SaslClient.Plain("bob", "other"));
            var renewed = bob.Call<RenewDelegationTokenResponse>(
                new RenewDelegationTokenRequest { Hmac = created.Hmac, RenewPeriodMs = 5000 },
                2
            );
            Assert.Equal(ErrorCode.None, renewed.ErrorCode);
            Assert.True(renewed.ExpiryTimestampMs < created.ExpiryTimestampMs);
        }

        var seen = alice.Call<DescribeDelegationTokenResponse>(new DescribeDelegationTokenRequest { Owners = null }, 3);
        Assert.Equal(created.Hmac, Assert.Single(seen.Tokens).Hmac);
        Assert.Equal(
            ErrorCode.None,
            alice
                .Call<ExpireDelegationTokenResponse>(new ExpireDelegationTokenRequest { Hmac = created.Hmac, ExpiryTimePeriodMs = -1 }, 2)
                .ErrorCode
        );
        using var late = node.Connect();
        Assert.Equal(
            ErrorCode.SaslAuthenticationFailed,
            late.Authenticate(SaslClient.Scram(created.TokenId, Convert.ToBase64String(created.Hmac), isToken: true)).ErrorCode
        );
    }

    [Fact]
    public async Task Tokens_of_other_users_require_permission()
    {
        await using var node = await TestNode.Start([
            .. Settings,
            "delegation.token.secret.key=k",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:alice",
        ]);
        using var alice = node.Connect();
        using var bob = node.Connect();
        alice.Authenticate(SaslClient.Plain("alice", "s3cret"));
        bob.Authenticate(SaslClient.Plain("bob", "other"));
        var forAlice = new CreateDelegationTokenRequest
        {
            OwnerPrincipalType = "User",
            OwnerPrincipalName = "alice",
            Renewers = [],
            MaxLifetimeMs = -1,
        };
        Assert.Equal(ErrorCode.DelegationTokenAuthorizationFailed, bob.Call<CreateDelegationTokenResponse>(forAlice, 3).ErrorCode);
        Assert.Equal(ErrorCode.None, alice.Call<CreateDelegationTokenResponse>(forAlice, 3).ErrorCode);
        Assert.Equal(
            ErrorCode.None,
            bob.Call<CreateDelegationTokenResponse>(new CreateDelegationTokenRequest { Renewers = [], MaxLifetimeMs = -1 }, 3).ErrorCode
        );
        string[] GetVisibleTokens(TestClient client) =>
            [
                .. client
                    .Call<DescribeDelegationTokenResponse>(new DescribeDelegationTokenRequest { Owners = null }, 3)
                    .Tokens.Select(token => token.PrincipalName)
                    .Order(),
            ];
        Assert.Equal(["bob"], GetVisibleTokens(bob));
        Assert.Equal(["alice", "bob"], GetVisibleTokens(alice));
    }

    /// <summary>CVE-2019-12399: passwords were returned to clients.</summary>
    [Fact]
    public async Task DescribeConfigs_does_not_reveal_secrets()
    {
        await using var node = await TestNode.Start([.. Settings, "delegation.token.secret.key=s3cret-too"]);
        using var alice = node.Connect();
        alice.Authenticate(SaslClient.Plain("alice", "s3cret"));
        var response = alice.Call<DescribeConfigsResponse>(
            new DescribeConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = 4,
                        ResourceName = "1",
                        ConfigurationKeys = null,
                    },
                ],
                IncludeSynonyms = true,
                IncludeDocumentation = true,
            },
            4
        );
        Assert.Contains(response.Results[0].Configs, config =>
            config.Name == "listener.name.sasl_plaintext.plain.sasl.jaas.config" && config.IsSensitive
        );
        Assert.DoesNotContain("s3cret", System.Text.Encoding.UTF8.GetString(MessageCodec.Encode(response, 4)));
    }

    [Fact]
    public async Task DescribeConfigs_reports_the_effective_size_limit_before_authentication()
    {
        await using var node = await TestNode.Start(Settings);
        using var alice = node.Connect();
        alice.Authenticate(SaslClient.Plain("alice", "s3cret"));
        var described = alice.Call<DescribeConfigsResponse>(
            new DescribeConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = 4,
                        ResourceName = "1",
                        ConfigurationKeys = ["sasl.server.max.receive.size"],
                    },
                ],
            },
            4
        );
        Assert.Equal("65536", Assert.Single(described.Results[0].Configs).Value);
        using var large = node.Connect();
        large.Send([0, 1, 0, 1]);
        Assert.Null(large.Receive());
    }

    [Fact]
    public async Task PLAIN_passwords_can_be_changed_dynamically()
    {
        const string Key = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
        await using var node = await TestNode.Start(Settings);
        using var alice = node.Connect();
        alice.Authenticate(SaslClient.Plain("alice", "s3cret"));
        Assert.Contains("semicolon", Change($"{Module} required user_alice=\"n3w\"").ErrorMessage);
        Assert.Equal(ErrorCode.None, Authenticate("s3cret"));
        Assert.Equal(ErrorCode.None, Change($"{Module} required user_alice=\"n3w\";").ErrorCode);
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, Authenticate("s3cret"));
        Assert.Equal(ErrorCode.None, Authenticate("n3w"));
        Assert.True(alice.IsServed());
        Assert.DoesNotContain("n3w", node.Log);
        Assert.Contains($"{Key} was set dynamically, so it is readable in the metadata log", node.Log);

        IncrementalAlterConfigsResponse.AlterConfigsResourceResponse Change(string value) =>
            alice
                .Call<IncrementalAlterConfigsResponse>(
                    new IncrementalAlterConfigsRequest
                    {
                        Resources =
                        [
                            new()
                            {
                                ResourceType = 4,
                                ResourceName = "1",
                                Configs = [new() { Name = Key, Value = value }],
                            },
                        ],
                    },
                    1
                )
                .Responses[0];

        ErrorCode Authenticate(string password)
        {
            using var client = node.Connect();
            return client.Authenticate(SaslClient.Plain("alice", password)).ErrorCode;
        }
    }

    private static ApiVersionsRequest VersionsRequest => new() { ClientSoftwareName = "t", ClientSoftwareVersion = "1" };

    private static (ErrorCode Error, long SessionMs) GetOutcome(SaslAuthenticateResponse response) =>
        (response.ErrorCode, response.SessionLifetimeMs);

    private static void AddUser(TestNode node, string name, string password)
    {
        using var alice = node.Connect();
        alice.Authenticate(SaslClient.Plain("alice", "s3cret"));
        var (salt, hash) = ("salt"u8.ToArray(), ScramHash.Sha512);
        var response = alice.Call<AlterUserScramCredentialsResponse>(
            new AlterUserScramCredentialsRequest
            {
                Upsertions =
                [
                    new()
                    {
                        Name = name,
                        Mechanism = hash.Type,
                        Iterations = 4096,
                        Salt = salt,
                        SaltedPassword = hash.SaltPassword(password, salt, 4096),
                    },
                ],
            },
            0
        );
        Assert.Equal(ErrorCode.None, Assert.Single(response.Results).ErrorCode);
    }
}
