using System.Buffers.Text;
using System.Text;
using Barnabas.Base;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Connections;

/// <summary>Tests TLS and SASL authentication against both brokers.</summary>
[Collection(SlowBrokersCollection.Name)]
public sealed class SecurityTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task SASL_PLAIN_works_over_TLS(BrokerKind kind) => await Send(kind, CreateTlsOptions(kind));

    [Theory, OnBarnabas, OnKafka]
    public async Task Broker_certificate_from_an_untrusted_CA_is_rejected(BrokerKind kind)
    {
        var options = CreateTlsOptions(kind);
        options.Security.CaFile = null;
        var error = await Assert.ThrowsAsync<BarnabasException>(() => Send(kind, options));
        Assert.Contains("not signed by a trusted CA; set ssl.ca.location", error.Message, StringComparison.Ordinal);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Certificate_for_another_host_is_rejected_unless_verification_is_disabled(BrokerKind kind)
    {
        var options = CreateTlsOptions(kind);
        options.BootstrapServers = $"localhost:{brokers.Secure(kind).TlsPort}";
        options.Security.VerifyHostName = false;
        await Send(kind, options);
        options.Security.VerifyHostName = true;
        var error = await Assert.ThrowsAsync<BarnabasException>(() => Send(kind, options));
        Assert.Contains("certificate is for 127.0.0.1, not for localhost", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [OnBarnabas(SaslMechanism.ScramSha256), OnBarnabas(SaslMechanism.ScramSha512)]
    [OnKafka(SaslMechanism.ScramSha256), OnKafka(SaslMechanism.ScramSha512)]
    public async Task SCRAM_accepts_the_right_password_and_rejects_a_wrong_one(BrokerKind kind, SaslMechanism mechanism)
    {
        var options = CreateSaslOptions(kind, mechanism);
        await Send(kind, options);
        options.Security.Password = "wrong";
        var error = await Assert.ThrowsAsync<BarnabasException>(() => Send(kind, options));
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, error.Error);
        Assert.Contains("SCRAM", error.Message, StringComparison.Ordinal);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Unsupported_mechanism_error_lists_the_enabled_mechanisms(BrokerKind kind)
    {
        var error = await Assert.ThrowsAsync<BarnabasException>(() => Send(kind, CreateSaslOptions(kind, SaslMechanism.Plain)));
        Assert.Contains("SCRAM-SHA-512", error.Message, StringComparison.Ordinal);
    }

    /// <summary>Without this diagnosis, a misconfigured client would wait for its timeout and report only a closed connection.</summary>
    [Theory, OnBarnabas, OnKafka]
    [Trait("Category", "Slow")]
    public async Task Security_protocol_mismatch_fails_immediately_with_the_required_setting(BrokerKind kind)
    {
        var plain = new ProducerOptions { BootstrapServers = $"127.0.0.1:{brokers.Secure(kind).SaslPort}" };
        await AssertFails(plain, ": set security.protocol=SASL_PLAINTEXT, sasl.mechanism and sasl.jaas.config");
        plain.BootstrapServers = $"127.0.0.1:{brokers.Secure(kind).TlsPort}";
        await AssertFails(plain, "requires TLS: set security.protocol=SSL");
        var withoutSasl = CreateTlsOptions(kind);
        withoutSasl.Security.Sasl = SaslMechanism.None;
        await AssertFails(withoutSasl, "requires SASL authentication with PLAIN: set security.protocol=SASL_SSL");
        var tls = CreateTlsOptions(kind);
        tls.BootstrapServers = $"127.0.0.1:{brokers.Port(kind)}";
        await AssertFails(tls, "does not use TLS: set security.protocol=PLAINTEXT");
        tls.Security.UseTls = false;
        await AssertFails(tls, "does not use SASL: set security.protocol=PLAINTEXT");

        async Task AssertFails(ProducerOptions options, string cause)
        {
            var error = await Assert.ThrowsAsync<BarnabasException>(() => Send(kind, options));
            Assert.Contains(cause, error.Message, StringComparison.Ordinal);
        }
    }

    [Theory, OnBarnabas, OnKafka]
    [Trait("Category", "Slow")]
    public async Task Reauthentication_with_fresh_tokens_loses_and_reorders_no_record(BrokerKind kind)
    {
        var fetched = 0;
        var topic = brokers.NewTopic(kind);
        var options = CreateSaslOptions(kind, SaslMechanism.OAuthBearer);
        options.LingerMs = 0;
        options.Security.TokenProvider = () =>
        {
            fetched++;
            return CreateToken();
        };
        var sent = 0;
        await using (var producer = new Producer<string?, string?>(options))
        {
            while (fetched < 4)
            {
                _ = producer.SendAsync(topic, null, $"{sent++}");
                Thread.Sleep(1);
            }

            // Stay idle for longer than the broker's session lifetime.
            await Task.Delay(SecureListeners.SessionMs * 3 / 2);
            await producer.SendAsync(topic, null, $"{sent++}");
        }

        Assert.Equal(
            Enumerable.Range(0, sent).Select(i => $"{i}"),
            TopicReader.ReadAll(brokers.Port(kind), topic).Select(record => record.Value)
        );
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Token_provider_failure_fails_one_record_and_the_next_is_sent(BrokerKind kind)
    {
        var isBroken = true;
        var options = CreateSaslOptions(kind, SaslMechanism.OAuthBearer);
        options.Security.TokenProvider = () => isBroken ? throw new InvalidOperationException("the issuer is away") : CreateToken();
        await using var producer = new Producer<string?, string?>(options);
        var topic = brokers.NewTopic(kind);
        var error = await Assert.ThrowsAsync<BarnabasException>(async () => await producer.SendAsync(topic, null, "x"));
        Assert.Contains("the issuer is away", error.Message, StringComparison.Ordinal);
        isBroken = false;
        await producer.SendAsync(topic, null, "x");
    }

    /// <summary>Returns an unsigned token, which Kafka's default validator accepts.</summary>
    private static string CreateToken()
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        return $"{Encode("""{"alg":"none"}""")}.{Encode($$"""{"sub":"me","iat":{{now}},"exp":{{now + 600}}}""")}.";

        static string Encode(string text) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(text));
    }

    private ProducerOptions CreateTlsOptions(BrokerKind kind)
    {
        var options = new ProducerOptions { BootstrapServers = $"127.0.0.1:{brokers.Secure(kind).TlsPort}" };
        options.Security.UseTls = true;
        options.Security.CaFile = brokers.Secure(kind).CaFile;
        options.Security.Sasl = SaslMechanism.Plain;
        (options.Security.Username, options.Security.Password) = (SecureListeners.User, SecureListeners.Password);
        return options;
    }

    private ProducerOptions CreateSaslOptions(BrokerKind kind, SaslMechanism mechanism)
    {
        var options = new ProducerOptions { BootstrapServers = $"127.0.0.1:{brokers.Secure(kind).SaslPort}" };
        options.Security.Sasl = mechanism;
        (options.Security.Username, options.Security.Password) = (SecureListeners.User, SecureListeners.Password);
        return options;
    }

    private async Task Send(BrokerKind kind, ProducerOptions options)
    {
        await using var producer = new Producer<string?, string?>(options);
        await producer.SendAsync(brokers.NewTopic(kind), "k", "v");
    }
}
