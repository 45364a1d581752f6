using System.Net;
using System.Text;
using Barnabas.App.Web;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Logging;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>Tests a node whose private key and certificate are in separate files.</summary>
public sealed class KeyFileTests : IDisposable
{
    private const string KeyLocation = "barnabas.ssl.keystore.key.location";
    private readonly SecretVolume _secret = new("CN=old");

    public void Dispose() => _secret.Dispose();

    [Theory]
    [InlineData("")]
    [InlineData("listener.name.ssl.")]
    [ConfigKey("barnabas.ssl.keystore.key.location")]
    public async Task Renewed_Secret_is_used_by_the_listener_the_connections_to_peers_and_HTTPS(string prefix)
    {
        await using var node = await TestNode.Start(
            "listeners=SSL://127.0.0.1:0",
            "inter.broker.listener.name=SSL",
            "ssl.client.auth=requested",
            "barnabas.console.listen=0",
            $"ssl.truststore.location={_secret.Ca}",
            $"{prefix}ssl.keystore.location={_secret.Certificate}",
            $"{prefix}{KeyLocation}={_secret.Key}"
        );
        var (config, tls) = (node.Running.Core.Metadata.Config, node.Running.Core.Tls!);
        var console = BoundService.Bind(config, WebService.Console, OperatorLog.None)!;
        console.Socket.Dispose();
        var getCertificate = console.FindCertificate(node.Running)!;
        AssertSubject("CN=old");

        _secret.Renew("CN=new");
        tls.Reconfigure(config);
        Polling.Until(() => node.Log.Split("loaded new certificates").Length == 3);
        AssertSubject("CN=new");

        void AssertSubject(string subject)
        {
            using var client = new TlsClient(new IPEndPoint(IPAddress.Loopback, node.Port));
            Assert.Equal(subject, client.Server);
            Assert.Equal(subject, tls.GetInterBrokerPrincipal(ListenerReader.GetInterBrokerListener(config)).Name);
            Assert.Equal(subject, getCertificate().TargetCertificate.Subject);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Renewed_certificate_is_ignored_until_its_key_is_written(bool changesAlgorithm)
    {
        using var files = Open();
        var original = files.Source.Context;
        using var next = new TestCertificateAuthority().Issue(new() { IsRsa = changesAlgorithm });
        File.WriteAllText(_secret.Certificate, next.ExportCertificatePem());
        files.Source.Reload(files.Config, DateTimeOffset.UtcNow);
        Assert.Same(original, files.Source.Context);
        Assert.Contains("the private key does not match", files.Log);

        File.WriteAllText(_secret.Key, TestCertificateAuthority.GetPrivateKey(next).ExportPkcs8PrivateKeyPem());
        files.Source.Reload(files.Config, DateTimeOffset.UtcNow);
        Assert.Equal(next.RawData, files.Source.LocalCertificate);
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public void Files_may_have_a_byte_order_mark_and_CRLF(string encoding)
    {
        foreach (var path in (string[])[_secret.Key, _secret.Certificate])
        {
            File.WriteAllText(path, File.ReadAllText(path).ReplaceLineEndings("\r\n"), Encoding.GetEncoding(encoding));
        }

        using var files = Open();
        Assert.Equal("CN=old", files.Source.Stores.Keystore!.Certificates[0].Subject);
    }

    [Fact]
    public void Keystore_with_a_key_does_not_use_an_inherited_key_file()
    {
        using var files = new TlsFiles(new TestCertificateAuthority(), null, (KeyLocation, _secret.Key));
        Assert.Equal("CN=node", files.Source.Stores.Keystore!.Certificates[0].Subject);
    }

    [Fact]
    public void Error_names_the_unusable_key_file()
    {
        File.WriteAllText(_secret.Key, File.ReadAllText(_secret.Certificate));
        Assert.Contains($"{_secret.Key} has no private key in PEM format", Assert.Throws<StartupException>(Open).Message);
        File.Delete(_secret.Key);
        Assert.Contains($"{_secret.Key} cannot be read", Assert.Throws<StartupException>(Open).Message);
    }

    private TlsFiles Open() =>
        new(new TestCertificateAuthority(), null, ("ssl.keystore.location", _secret.Certificate), (KeyLocation, _secret.Key));
}
