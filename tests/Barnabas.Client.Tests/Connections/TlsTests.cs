using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Client.Connections;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Connections;

/// <summary>Tests the <c>ssl.*</c> keys against a broker that requires mTLS and has a certificate from an intermediate CA.</summary>
public sealed class TlsTests : IAsyncLifetime
{
    private readonly TempFolder _folder = new();
    private readonly TestCertificateAuthority _root = new("root");
    private readonly TestCertificateAuthority _intermediate;
    private readonly int _port = Ports.Take();
    private EmbeddedBroker _broker = null!;

    public TlsTests() => _intermediate = new TestCertificateAuthority("intermediate", _root);

    [Fact]
    public async Task A_truststore_may_hold_the_root_or_only_the_intermediate_CA()
    {
        await ConnectAsync(("ssl.truststore.certificates", _root.Pem));
        await ConnectAsync(("ssl.truststore.location", Write("ca.pem", _intermediate.Pem) + " "));

        var sibling = new TestCertificateAuthority("intermediate", _root);
        var error = await Assert.ThrowsAsync<BarnabasException>(() => ConnectAsync(("ssl.truststore.certificates", sibling.Pem)));
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, error.Error);
    }

    [Fact]
    public async Task A_wrong_host_name_is_reported_as_such_with_a_trusted_intermediate_CA()
    {
        var error = await Assert.ThrowsAsync<BarnabasException>(() =>
            ConnectAsync(("ssl.truststore.certificates", _intermediate.Pem), ("bootstrap.servers", $"localhost:{_port}"))
        );

        Assert.Contains("not for localhost", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ssl.protocol", "TLSv1.3", SslProtocols.Tls13, null)]
    [InlineData("ssl.protocol", "TLSv1.2", SslProtocols.Tls12, null)]
    [InlineData("ssl.enabled.protocols", "TLSv1.2,TLSv1.1,TLSv1", SslProtocols.Tls12, null)]
    [InlineData("ssl.cipher.suites", "TLS_AES_128_GCM_SHA256", SslProtocols.Tls13, "TLS_AES_128_GCM_SHA256")]
    public void Protocol_and_cipher_keys_limit_the_handshake(string key, string value, SslProtocols protocol, string? cipher)
    {
        var connections = CreateOptions(("ssl.truststore.certificates", _root.Pem), (key, value)).ToConnectionSettings();
        using var transport = new BrokerSocket();

        using var stream = (System.Net.Security.SslStream)transport.Open(connections.Bootstrap[0], 0, connections.Tls);

        Assert.Equal((protocol, cipher ?? $"{stream.NegotiatedCipherSuite}"), (stream.SslProtocol, $"{stream.NegotiatedCipherSuite}"));
    }

    /// <summary>The keystore was created by keytool of Java 17.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_JKS_keystore_with_two_passwords_opens_in_either_order(bool isReversed)
    {
        KeyValuePair<string, string>[] passwords = [new("ssl.keystore.password", "store-secret"), new("ssl.key.password", "key-secret")];
        var options = AdminOptions.FromProperties(isReversed ? Enumerable.Reverse(passwords) : passwords);
        options.Set("security.protocol", "SSL");
        options.Set("ssl.keystore.location", Checkout.At("tests/Barnabas.Client.Tests/Connections/two-passwords.jks"));

        Assert.True(options.Security.ToTls()!("localhost").ClientCertificateContext!.TargetCertificate.HasPrivateKey);
    }

    [Theory]
    [InlineData(300, 3000)]
    [InlineData(60_000, 1500)]
    [Trait("Category", "Slow")]
    public async Task A_slow_handshake_is_not_reported_as_a_broker_that_is_down(int connectTimeoutMs, int callTimeoutMs)
    {
        using var relay = new Relay(_port) { IsStalled = true };

        var error = await Assert.ThrowsAsync<BarnabasException>(() =>
            ConnectAsync(
                ("bootstrap.servers", $"127.0.0.1:{relay.Port}"),
                ("socket.connection.setup.timeout.ms", $"{connectTimeoutMs}"),
                ("default.api.timeout.ms", $"{callTimeoutMs}")
            )
        );

        Assert.Contains("accepted the connection, but the TLS handshake did not finish", error.Message, StringComparison.Ordinal);
    }

    public async ValueTask InitializeAsync() =>
        _broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string>
                {
                    ["listeners"] = $"PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0,SSL://127.0.0.1:{_port}",
                    ["ssl.client.auth"] = "required",
                    ["ssl.keystore.type"] = "PEM",
                    ["ssl.truststore.type"] = "PEM",
                    ["ssl.truststore.location"] = Write("root.pem", _root.Pem),
                    ["ssl.keystore.location"] = Write(
                        "broker.pem",
                        _intermediate.IssueKeystore(new TestCertificateOptions { Host = "broker.example" })
                    ),
                },
            }
        );

    public async ValueTask DisposeAsync()
    {
        await _broker.DisposeAsync();
        _folder.Dispose();
    }

    private string Write(string name, string text)
    {
        File.WriteAllText(Path.Join(_folder.Path, name), text);
        return Path.Join(_folder.Path, name);
    }

    /// <summary>Sets the client's key and certificate inline, each on one line, as in a properties file.</summary>
    private AdminOptions CreateOptions(params (string Key, string Value)[] settings)
    {
        var certificate = _root.Issue();
        var options = new AdminOptions { BootstrapServers = $"127.0.0.1:{_port}" };
        options.Set("security.protocol", "SSL");
        options.Set("ssl.keystore.certificate.chain", certificate.ExportCertificatePem().Replace('\n', ' '));
        options.Set("ssl.keystore.key", TestCertificateAuthority.GetPrivateKey(certificate).ExportPkcs8PrivateKeyPem().Replace('\n', ' '));
        options.SetAll(settings.Select(setting => KeyValuePair.Create(setting.Key, setting.Value)));
        return options;
    }

    private async Task ConnectAsync(params (string Key, string Value)[] settings)
    {
        await using var admin = new Admin(CreateOptions(settings));
        await admin.Topics.ListAsync();
    }
}
