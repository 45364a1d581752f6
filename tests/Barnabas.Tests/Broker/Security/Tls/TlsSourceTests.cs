using Barnabas.Broker.Config;
using Barnabas.Broker.Security.Tls;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>Checks that new certificates are loaded without closing connections, and that partly written files are ignored.</summary>
public sealed class TlsSourceTests
{
    private static DateTimeOffset Now => DateTimeOffset.UtcNow;

    [Fact]
    public async Task New_certificate_is_loaded_once_it_matches_its_key_without_closing_connections()
    {
        var authority = new TestCertificateAuthority();
        using var files = new TlsFiles(authority, new TestCertificateOptions { Subject = "CN=old" });
        await using var server = new TestServer(Transports.Any, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), tls: files.Listener);
        using var before = new TlsClient(server.Listener.EndPoint);
        Assert.Equal("CN=old", before.Server);

        // Some tools write the key first and the certificate later.
        var (old, next) = (File.ReadAllText(files.KeyStore), authority.IssueKeystore(new TestCertificateOptions { Subject = "CN=new" }));
        File.WriteAllText(
            files.KeyStore,
            next[..next.IndexOf("-----BEGIN CERT", StringComparison.Ordinal)]
                + old[old.IndexOf("-----BEGIN CERT", StringComparison.Ordinal)..]
        );
        files.Source.Reload(files.Config, Now);
        files.Source.Reload(files.Config, Now);
        Assert.Single(files.Log.Split("keeping the previous certificates"), line =>
            line.Contains("does not match the first certificate", StringComparison.Ordinal)
        );
        Assert.Equal("CN=old", GetServerSubject(server));

        File.WriteAllText(files.KeyStore, next);
        files.Source.Reload(files.Config, Now);
        Assert.Equal("CN=new", GetServerSubject(server));
        Assert.Contains("loaded new certificates", files.Log);
        before.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, [1]));
        Assert.NotNull(before.Receive());
    }

    [Theory]
    [InlineData("CN=other", "localhost", "ssl.allow.dn.changes")]
    [InlineData("CN=node", "other.example.org", "ssl.allow.san.changes")]
    public void Names_of_a_rejected_keystore_are_checked_until_it_is_loaded(string subject, string host, string hint)
    {
        var authority = new TestCertificateAuthority();
        var (sameNames, otherNames) = (
            new TestCertificateOptions { Subject = "CN=node", Host = "localhost" },
            new TestCertificateOptions { Subject = subject, Host = host }
        );
        using var files = new TlsFiles(authority, sameNames);
        var (original, path) = (files.Source.Context, files.KeyStore + ".next");
        files.Set("ssl.keystore.location", path);
        Reload(otherNames);
        Reload(otherNames);
        Assert.Same(original, files.Source.Context);
        Assert.Single(files.Log.Split('\n'), line => line.Contains(hint, StringComparison.Ordinal));

        files.Set("ssl.enabled.protocols", "TLSv1.3");
        Assert.Contains(hint, files.Source.Validate(files.Config));
        Assert.Same(original, Reload(otherNames));

        // Once the file is in use, its contents may change freely.
        var accepted = Reload(sameNames);
        Assert.NotSame(original, accepted);
        Assert.NotSame(accepted, Reload(otherNames));

        TlsContext Reload(TestCertificateOptions options)
        {
            File.WriteAllText(path, authority.IssueKeystore(options));
            files.Source.Reload(files.Config, Now);
            return files.Source.Context;
        }
    }

    [Theory]
    [InlineData(29, true)]
    [InlineData(32, false)]
    [InlineData(-1, true)]
    public void Certificate_expiry_is_logged_daily_from_thirty_days_before(int days, bool isLogged)
    {
        using var files = new TlsFiles(new TestCertificateAuthority(), new TestCertificateOptions { Validity = TimeSpan.FromDays(days) });
        files.Source.Reload(files.Config, Now);
        Assert.Equal(isLogged ? 1 : 0, files.Log.Split("renew it").Length - 1);
        files.Source.Reload(files.Config, Now.AddDays(1));
        Assert.Equal(isLogged ? 2 : 0, files.Log.Split("renew it").Length - 1);
    }

    [Theory]
    [InlineData("other.example.org", null, "does not include the advertised host localhost")]
    [InlineData("localhost", "1.3.6.1.5.5.7.3.2", "not valid for server authentication")]
    [InlineData("localhost", "1.3.6.1.5.5.7.3.1", null)]
    public void Certificate_that_clients_would_reject_is_logged_at_startup(string host, string? usage, string? warning)
    {
        using var files = new TlsFiles(
            new TestCertificateAuthority(),
            new TestCertificateOptions { Host = host, Usages = usage is null ? [] : [usage] }
        );
        Assert.Equal(warning is not null, files.Log.Contains("clients will reject it", StringComparison.Ordinal));
        Assert.Contains(warning ?? "", files.Log);
    }

    [Theory]
    [InlineData("ssl.keystore.location", "", "listener SSL: no certificate is configured; set ssl.keystore.location")]
    [InlineData("ssl.keystore.location", "/nowhere/node.pem", "listener SSL: /nowhere/node.pem cannot be read")]
    [InlineData("ssl.truststore.location", "", "no truststore is configured; set ssl.truststore.location")]
    [InlineData("ssl.enabled.protocols", "TLSv9", "unknown version TLSv9")]
    [InlineData("ssl.cipher.suites", "TLS_NONSENSE", "contains TLS_NONSENSE")]
    [ConfigKey("ssl.keystore.location")]
    [ConfigKey("ssl.truststore.location")]
    public void Invalid_TLS_configuration_is_rejected_with_a_one_line_message(string key, string value, string problem)
    {
        var message = Assert
            .Throws<StartupException>(() =>
                new TlsFiles(new TestCertificateAuthority(), null, ("ssl.client.auth", "required"), (key, value))
            )
            .Message;
        Assert.Contains(problem, message);
        Assert.DoesNotContain('\n', message);
    }

    [Fact]
    [ConfigKey("ssl.keystore.certificate.chain")]
    [ConfigKey("ssl.keystore.key")]
    [ConfigKey("ssl.truststore.certificates")]
    public async Task Certificates_can_be_configured_inline()
    {
        var authority = new TestCertificateAuthority();
        var store = authority.IssueKeystore(new TestCertificateOptions { Subject = "CN=inline" });
        var at = store.IndexOf("-----BEGIN CERT", StringComparison.Ordinal);
        using var files = new TlsFiles(
            authority,
            null,
            ("ssl.keystore.location", ""),
            ("ssl.keystore.key", store[..at]),
            ("ssl.keystore.certificate.chain", store[at..].ReplaceLineEndings(" ")),
            ("ssl.truststore.location", ""),
            ("ssl.truststore.certificates", authority.Pem),
            ("ssl.client.auth", "required")
        );
        await using var server = new TestServer(Transports.Any, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), tls: files.Listener);
        using var client = new TlsClient(server.Listener.EndPoint, authority.Issue());
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, [1]));
        Assert.NotNull(client.Receive());
        Assert.Equal("CN=inline", client.Server);
    }

    private static string GetServerSubject(TestServer server)
    {
        using var client = new TlsClient(server.Listener.EndPoint);
        return client.Server;
    }
}
