using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>Tests third-party clients over TLS.</summary>
public sealed class TlsClientTests(TlsFixture fixture) : IClassFixture<TlsFixture>
{
    /// <summary>Without the TLS alert, the Java client assumes a network failure and retries forever.</summary>
    [BrokerTheory(Need.Kafka)]
    [InlineData("none")]
    [InlineData("expired")]
    [InlineData("stranger")]
    public void Java_client_reports_that_its_certificate_is_rejected(string kind)
    {
        var client = fixture.JavaClient(
            kind switch
            {
                "none" => null,
                "expired" => fixture.Authority.Issue(new TestCertificateOptions { Validity = TimeSpan.FromDays(-1) }),
                _ => new TestCertificateAuthority().Issue(),
            }
        );
        var result = Command.Run(
            ApacheKafka.Launcher,
            ["topics", "--bootstrap-server", fixture.Bootstrap, "--list", "--command-config", client]
        );
        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains("SslAuthenticationException", result.Text + result.Errors);
    }

    /// <summary>The JVM updates a connection's keys after a number of bytes, which this test lowers.</summary>
    [BrokerFact(Need.Kafka, Need.LongRun)]
    public void Frequent_key_updates_lose_no_records()
    {
        using var folder = new TempFolder();
        File.WriteAllText(
            folder.At("java.security"),
            "jdk.tls.keyLimits=AES/GCM/NoPadding KeyUpdate 2^20, ChaCha20-Poly1305 KeyUpdate 2^20\n"
        );
        var client = fixture.JavaClient(fixture.Authority.Issue());
        var options = $"KAFKA_JVM_OPTS=-Xmx256m -XX:TieredStopAtLevel=1 -Djava.security.properties={folder.At("java.security")}";
        string[] arguments =
        [
            "--bootstrap-server",
            fixture.Bootstrap,
            "--command-config",
            client,
            "--topic",
            "keys",
            "--num-records",
            "60000",
        ];
        var written = Command
            .Run(
                "/usr/bin/env",
                [options, ApacheKafka.Launcher, "producer-perf-test", .. arguments, "--record-size", "1000", "--throughput", "-1"]
            )
            .Succeeded();
        Assert.Contains("60000 records sent", written.Text);
        var read = Command
            .Run("/usr/bin/env", [options, ApacheKafka.Launcher, "consumer-perf-test", .. arguments, "--timeout", "30000"])
            .Succeeded();
        Assert.Contains(", 60000, ", read.Text);
    }
}

/// <summary>A broker whose second listener requires mTLS, and the files for its clients.</summary>
public sealed class TlsFixture : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Lazy<BrokerProcess> _broker;
    private readonly int _port = Ports.Take();
    private int _clients;

    public TlsFixture()
    {
        File.WriteAllText(AuthorityFile, Authority.Pem);
        File.WriteAllText(_folder.At("broker.pem"), Authority.IssueKeystore(new TestCertificateOptions { Subject = "CN=broker" }));
        _broker = new(() =>
            BrokerProcess.Start(
                new Dictionary<string, string>
                {
                    ["listeners"] = $"SSL://127.0.0.1:{_port}",
                    ["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
                    ["ssl.keystore.type"] = "PEM",
                    ["ssl.keystore.location"] = _folder.At("broker.pem"),
                    ["ssl.truststore.type"] = "PEM",
                    ["ssl.truststore.location"] = AuthorityFile,
                    ["ssl.client.auth"] = "required",
                }
            )
        );
    }

    internal TestCertificateAuthority Authority { get; } = new();

    internal BrokerProcess Broker => _broker.Value;

    /// <summary>The address of the TLS listener, as HOST:PORT.</summary>
    internal string Bootstrap => Broker is null ? "" : $"127.0.0.1:{_port}";

    internal string AuthorityFile => _folder.At("authority.pem");

    /// <summary>Writes the properties of a Java client with this certificate, or with none, and returns their path.</summary>
    internal string JavaClient(System.Security.Cryptography.X509Certificates.X509Certificate2? certificate)
    {
        var (settings, store) = (_folder.At($"client-{++_clients}.properties"), _folder.At($"client-{_clients}.pem"));
        List<string> lines = ["security.protocol=SSL", "ssl.truststore.type=PEM", $"ssl.truststore.location={AuthorityFile}"];
        if (certificate is not null)
        {
            File.WriteAllText(store, Authority.CreateKeystore(certificate));
            lines.AddRange(["ssl.keystore.type=PEM", $"ssl.keystore.location={store}"]);
        }

        File.WriteAllLines(settings, lines);
        return settings;
    }

    public void Dispose()
    {
        if (_broker.IsValueCreated)
        {
            _broker.Value.Dispose();
        }

        _folder.Dispose();
    }
}
