using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Text;
using Barnabas.Broker;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>A broker with SASL listeners and ACLs, on which only a topic with an ACL is restricted. Owned by its test class.</summary>
public sealed class AuthorizingBroker : IAsyncLifetime
{
    private int _count;

    public EmbeddedBroker Broker { get; private set; } = null!;

    public Admin Admin { get; private set; } = null!;

    internal SecureListeners Secure { get; } = new();

    public string CreateTopic()
    {
        var name = $"topic-{Interlocked.Increment(ref _count)}";
        BrokersFixture.CreateTopic(Broker.Port, name);
        return name;
    }

    public async ValueTask InitializeAsync()
    {
        var config = BrokersFixture.Settings.Concat(Secure.CreateBrokerConfig(port: 0, controllerPort: 0)).ToDictionary();
        config["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        config["allow.everyone.if.no.acl.found"] = "true";
        config["super.users"] = "User:ANONYMOUS";
        Broker = await EmbeddedBroker.StartAsync(new() { Config = config });
        Admin = Admins.To(Broker.Port);
        await Admin.Users.SetPasswordAsync(SecureListeners.User, SecureListeners.Password);
        await Admin.Users.SetPasswordAsync("writer", SecureListeners.Password);
    }

    public async ValueTask DisposeAsync()
    {
        await Admin.DisposeAsync();
        await Broker.DisposeAsync();
        Secure.Dispose();
    }
}

/// <summary>Tests which address and credentials forward failed records, and what the start reports about them.</summary>
public sealed class ForwardingConnectionTests(AuthorizingBroker broker) : IClassFixture<AuthorizingBroker>
{
    private readonly int _port = broker.Broker.Port,
        _saslPort = broker.Secure.SaslPort;
    private readonly string _input = broker.CreateTopic(),
        _dead = broker.CreateTopic();
    private readonly ConcurrentQueue<string> _log = new();

    [Theory, InlineData("SCRAM"), InlineData("token"), InlineData("TLS callback"), InlineData("address")]
    public async Task Retries_and_dead_letters_use_the_connection_that_the_consumer_has_in_code(string kind)
    {
        var retry = broker.CreateTopic();
        var host = await StartAsync(kind == "TLS callback" ? broker.Secure.TlsPort : _saslPort, options =>
        {
            var security = options.Consumer.Security;
            options.RetryTopics.Add(new(retry, TimeSpan.Zero));
            SetScram(security, SecureListeners.User);
            if (kind == "token")
            {
                (security.Sasl, security.TokenProvider) = (SaslMechanism.OAuthBearer, CreateToken);
            }
            else if (kind == "TLS callback")
            {
                (security.Sasl, security.UseTls) = (SaslMechanism.Plain, true);
                security.ConfigureTls = tls => tls.RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null;
            }
            else if (kind == "address")
            {
                (options.Consumer.BootstrapServers, security.Sasl) = (broker.Broker.BootstrapServers, SaslMechanism.None);
            }
        });
        await AssertForwardedAsync(host, _port);
        Assert.Single(TopicReader.ReadAll(_port, retry));
    }

    [Theory, InlineData("Producer:"), InlineData(""), InlineData(null)]
    public async Task Principal_that_alone_may_write_the_dead_letter_topic_is_used(string? section)
    {
        await broker.Admin.Acls.AddAsync([new Acl(AclResource.Topic, _dead, "User:writer", AclOperation.Write)]);
        var host = await StartAsync(
            _saslPort,
            options =>
            {
                SetScram(options.Consumer.Security, SecureListeners.User);
                if (section is null)
                {
                    (options.Producer.Security.Username, options.Producer.Security.Password) = ("writer", SecureListeners.Password);
                }
            },
            section is null
                ? []
                :
                [
                    ("sasl.mechanism", "SCRAM-SHA-256"),
                    (section + "sasl.username", "writer"),
                    (section + "sasl.password", SecureListeners.Password),
                ]
        );
        await AssertForwardedAsync(host, _port);
    }

    [Fact]
    public async Task Producer_with_a_TLS_callback_and_only_a_user_name_inherits_the_CA_and_with_a_warning_the_credentials()
    {
        var calls = 0;
        var host = await StartAsync(broker.Secure.TlsPort, options =>
        {
            var security = options.Consumer.Security;
            SetScram(security, SecureListeners.User);
            (security.Sasl, security.UseTls, security.CaFile) = (SaslMechanism.Plain, true, broker.Secure.CaFile);
            (options.Producer.Security.Username, options.Producer.Security.ConfigureTls) = ("writer", _ =>
                Interlocked.Increment(ref calls)
            );
        });
        await AssertForwardedAsync(host, _port);
        Assert.NotEqual(0, calls);
        Assert.Single(_log, line => line.Contains("user writer has no password"));
    }

    /// <summary>The other cluster has no SASL listener, so a producer that offered the consumer's credentials would fail.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task Other_cluster_receives_dead_letters_without_the_credentials_of_the_consumer(bool isInCode)
    {
        await using var other = await EmbeddedBroker.StartAsync();
        BrokersFixture.CreateTopic(other.Port, _dead);
        var prefix = isInCode ? "" : "Consumer:";
        var host = await StartAsync(
            _saslPort,
            options => options.Producer.BootstrapServers = isInCode ? other.BootstrapServers : options.Producer.BootstrapServers,
            [
                (prefix + "Security:Sasl", "ScramSha256"),
                (prefix + "SaslUsername", SecureListeners.User),
                (prefix + "sasl.password", SecureListeners.Password),
                .. isInCode ? [] : new[] { ("Producer:BootstrapServers", other.BootstrapServers) },
            ]
        );
        await AssertForwardedAsync(host, other.Port);
    }

    [Fact]
    public async Task Address_in_code_receives_no_common_credentials_although_the_consumer_has_its_own_address()
    {
        await using var other = await EmbeddedBroker.StartAsync();
        BrokersFixture.CreateTopic(other.Port, _dead);
        var host = await StartAsync(
            _saslPort,
            options => options.Producer.BootstrapServers = other.BootstrapServers,
            ("sasl.mechanism", "SCRAM-SHA-256"),
            ("sasl.username", SecureListeners.User),
            ("sasl.password", SecureListeners.Password),
            ("Consumer:BootstrapServers", $"localhost:{_saslPort}")
        );
        await AssertForwardedAsync(host, other.Port);
    }

    [Fact]
    public async Task Common_credentials_that_code_clears_do_not_reach_the_cluster_of_the_producer_section()
    {
        await using var other = await EmbeddedBroker.StartAsync();
        BrokersFixture.CreateTopic(other.Port, _dead);
        var host = await StartAsync(
            _saslPort,
            options =>
            {
                var security = options.Producer.Security;
                (security.Sasl, security.Username, security.Password) = (SaslMechanism.None, "", "");
            },
            ("sasl.mechanism", "SCRAM-SHA-256"),
            ("sasl.username", SecureListeners.User),
            ("sasl.password", SecureListeners.Password),
            ("Producer:BootstrapServers", other.BootstrapServers)
        );
        await AssertForwardedAsync(host, other.Port);
    }

    [Fact]
    public async Task Dead_letters_go_to_the_common_cluster_if_the_consumer_section_names_another()
    {
        await using var common = await EmbeddedBroker.StartAsync();
        BrokersFixture.CreateTopic(common.Port, _dead);
        var host = await StartAsync(common.Port, _ => { }, ("Consumer:BootstrapServers", broker.Broker.BootstrapServers));
        await AssertForwardedAsync(host, common.Port);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Security_of_the_producer_in_code_needs_an_address_if_there_are_two(bool isAddressInCode)
    {
        var start = StartAsync(
            _saslPort,
            options =>
            {
                options.Producer.Security.UseTls = true;
                options.Consumer.BootstrapServers = broker.Broker.BootstrapServers;
            },
            isAddressInCode ? [] : [("Consumer:BootstrapServers", broker.Broker.BootstrapServers)]
        );
        Assert.Contains("need its BootstrapServers", (await Assert.ThrowsAsync<ArgumentException>(() => start)).Message);
    }

    [Fact]
    public async Task Producer_that_requires_TLS_does_not_use_the_plaintext_connection_of_the_consumer()
    {
        var host = await StartAsync(_port, options => (options.Producer.Security.UseTls, options.Producer.RequestTimeoutMs) = (true, 200));
        Assert.Contains($"cannot write to {_dead}", await HostLog.WaitForHealthAsync(host, HealthStatus.Degraded));
        await Hosts.StopAsync(host);
    }

    [Fact]
    public async Task Common_principal_creates_the_dead_letter_topic_that_the_consumer_may_only_read()
    {
        var dead = _dead + ".new";
        await broker.Admin.Acls.AddAsync([
            new Acl(AclResource.Topic, dead, "User:me", AclOperation.Read),
            new Acl(AclResource.Topic, dead, "User:writer", AclOperation.All),
        ]);
        var host = await StartAsync(
            _saslPort,
            options =>
            {
                SetScram(options.Consumer.Security, SecureListeners.User);
                (options.DeadLetterTopic, options.Consumer.AutoCommitIntervalMs) = (dead, 10);
            },
            ("sasl.mechanism", "SCRAM-SHA-256"),
            ("sasl.username", "writer"),
            ("sasl.password", SecureListeners.Password)
        );
        await Hosts.WriteAsync(_port, _input, ("k", "bad"));
        await Polling.Until(async () => await Hosts.GetCommittedOffsetAsync(_port, _input, _input) == 1);
        await Hosts.StopAsync(host);
        Assert.Single(TopicReader.ReadAll(_port, dead));
    }

    [Fact]
    public async Task Dead_letters_stay_in_the_common_cluster_if_only_that_has_their_topic_and_retries_do_not()
    {
        await using var common = await EmbeddedBroker.StartAsync();
        var (dead, retry) = (_dead + ".common", _dead + ".retry");
        Array.ForEach([dead, retry], topic => BrokersFixture.CreateTopic(common.Port, topic));
        var host = await StartAsync(common.Port, options =>
        {
            (options.Consumer.BootstrapServers, options.DeadLetterTopic) = (broker.Broker.BootstrapServers, dead);
            options.Consumer.MaxMetadataAgeMs = 50;
            options.RetryTopics.Add(new(retry, TimeSpan.Zero));
        });
        await AssertForwardedAsync(host, common.Port, dead);
        Assert.Empty(TopicReader.ReadAll(common.Port, retry));
    }

    [Fact]
    public async Task Invalid_producer_options_fail_only_the_start_of_a_consumer_that_forwards()
    {
        (string, string)[] invalid = [("Producer:Acks", "Leader"), ("Producer:EnableIdempotence", "true")];
        var error = await Assert.ThrowsAsync<ArgumentException>(() => StartAsync(_port, _ => { }, invalid));
        Assert.Matches($"group {_input} forwards .* conflicts with", error.Message);
        await Hosts.StopAsync(await StartAsync(_port, options => options.DeadLetterTopic = null, invalid));
    }

    [Fact]
    public async Task Options_that_are_valid_without_acknowledgements_do_not_fail_the_start() =>
        await AssertForwardedAsync(await StartAsync(_port, _ => { }, ("Producer:Acks", "None"), ("Producer:MaxInFlight", "10")), _port);

    [Fact]
    public async Task Missing_topic_is_logged_and_denied_topic_degrades_the_health_before_any_failure()
    {
        var missing = _dead + ".missing";
        await broker.Admin.Acls.AddAsync([new Acl(AclResource.Topic, _dead, "User:me", AclOperation.Read)]);
        var host = await StartAsync(_saslPort, options =>
        {
            SetScram(options.Consumer.Security, SecureListeners.User);
            options.RetryTopics.Add(new(missing, TimeSpan.Zero));
        });

        var description = await HostLog.WaitForHealthAsync(host, HealthStatus.Degraded);
        Assert.DoesNotContain(missing, description);
        Assert.Contains($"cannot write to {_dead}: the principal lacks the Write permission", description);
        Assert.DoesNotContain(missing, (await broker.Admin.Topics.ListAsync()).Select(topic => topic.Name));

        await broker.Admin.Acls.AddAsync([new Acl(AclResource.Topic, _dead, "User:me", AclOperation.Write)]);
        await HostLog.WaitForHealthAsync(host, HealthStatus.Healthy);
        await Hosts.StopAsync(host);
        Assert.Equal(2, _log.Count(line => line.Contains("cannot write to")));
        Assert.Equal(1, _log.Count(line => line.Contains($"cannot write to {missing}: the topic does not exist")));
    }

    [Fact]
    public async Task Wrong_password_of_the_producer_degrades_the_health_before_any_failure()
    {
        var host = await StartAsync(_saslPort, options =>
        {
            SetScram(options.Consumer.Security, SecureListeners.User);
            (options.Producer.Security.Username, options.Producer.Security.Password) = ("writer", "misspelled");
        });
        var description = await HostLog.WaitForHealthAsync(host, HealthStatus.Degraded);
        await Hosts.StopAsync(host);
        Assert.Matches($"cannot write to {_dead}: .*SCRAM", description);
        Assert.DoesNotContain(_log.Append(description), line => line.Contains("misspelled"));
    }

    private static void SetScram(ClientSecurity security, string user) =>
        (security.Sasl, security.Username, security.Password) = (SaslMechanism.ScramSha256, user, SecureListeners.Password);

    private static string CreateToken()
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        return $"{Encode("""{"alg":"none"}""")}.{Encode($$"""{"sub":"me","iat":{{now}},"exp":{{now + 600}}}""")}.";

        static string Encode(string text) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(text));
    }

    private async Task AssertForwardedAsync(IHost host, int port, string? topic = null)
    {
        await Hosts.WriteAsync(_port, _input, ("k", "bad"));
        await Polling.Until(() => TopicReader.ReadAll(port, topic ?? _dead).Count > 0, () => Task.Delay(10));
        await Hosts.StopAsync(host);
        Assert.Equal("bad", Assert.Single(TopicReader.ReadAll(port, topic ?? _dead)).Value);
    }

    private Task<IHost> StartAsync(int port, Action<HandlingOptions> configure, params (string, string)[] settings) =>
        Hosts.StartAsync(
            port,
            (services, barnabas) =>
            {
                new HostLog { Lines = _log }.AddTo(services);
                barnabas.AddConsumer<string, string>(
                    _input,
                    _input,
                    (_, _) => throw new InvalidDataException(),
                    options =>
                    {
                        (options.MaxAttempts, options.MaxRetryDelayMs, options.DeadLetterTopic) = (1, 10, _dead);
                        (options.Consumer.HeartbeatIntervalMs, options.Consumer.AllowAutoCreateTopics) = (50, false);
                        configure(options);
                    }
                );
            },
            settings
        );
}
