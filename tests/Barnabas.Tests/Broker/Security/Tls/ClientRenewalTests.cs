using System.Net;
using Barnabas.App.Web;
using Barnabas.Broker.Config;
using Barnabas.Broker.Logging;
using Barnabas.Client;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Registry;
using Barnabas.Shared;
using Barnabas.Tests.App;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>Tests that running clients and the standalone console use renewed certificate files.</summary>
public sealed class ClientRenewalTests : IDisposable
{
    private readonly SecretVolume _secret = new("CN=old");

    public void Dispose() => _secret.Dispose();

    [Fact]
    public async Task Client_reconnects_with_a_renewed_CA_certificate_and_key()
    {
        await using var node = await StartNode("ssl.client.auth=required");
        var options = new AdminOptions { BootstrapServers = $"127.0.0.1:{node.Port}" };
        Configure(options.Security);
        await using var admin = new Admin(options);
        Assert.Single((await admin.Cluster.DescribeAsync()).Brokers);

        await node.Stop();
        _secret.Renew("CN=new");
        await node.Start();
        Assert.Single((await admin.Cluster.DescribeAsync()).Brokers);
    }

    [Fact]
    public async Task Registry_and_its_client_use_a_renewed_CA()
    {
        await using var node = await StartNode("barnabas.registry.listen=0");
        var core = node.Running.Core;
        var bound = BoundService.Bind(core.Metadata.Config, WebService.Registry, OperatorLog.None)!;
        var certificate = bound.FindCertificate(node.Running);
        await using var server = RegistryServer.Start(bound.Socket, core, bound.Settings.Listener, certificate, OperatorLog.None);
        using var client = new SchemaRegistryClient(new SchemaRegistryOptions { Url = server.Address, CaFile = _secret.Ca });
        Assert.Empty(await client.ListSubjectsAsync());

        _secret.Renew("CN=new");
        Assert.Contains("private CA", (await Assert.ThrowsAnyAsync<Exception>(() => client.ListSubjectsAsync())).Message);
        core.Tls!.Reconfigure(core.Metadata.Config);
        Polling.Until(() => node.Log.Contains("listener SSL: loaded new certificates", StringComparison.Ordinal));
        Assert.Empty(await client.ListSubjectsAsync());
    }

    [Fact]
    public async Task Registry_client_warns_about_an_unusable_renewal()
    {
        var warnings = new List<string>();
        using var client = new SchemaRegistryClient(
            new SchemaRegistryOptions
            {
                Url = $"https://127.0.0.1:{Ports.Take()}",
                CaFile = _secret.Ca,
                OnWarning = warnings.Add,
            }
        );
        File.WriteAllText(_secret.Ca, "");
        await Assert.ThrowsAnyAsync<Exception>(() => client.ListSubjectsAsync());
        Assert.Contains(_secret.Ca, Assert.Single(warnings));
    }

    [Fact]
    public void Incomplete_renewal_keeps_the_previous_certificate_and_warns_once()
    {
        var warnings = new List<string>();
        var getOptions = Configure(new()).ToTls(warnings.Add)!;
        using var next = new SecretVolume("CN=new");
        File.Delete(_secret.Certificate);
        Expect("CN=old", 1);
        File.WriteAllText(_secret.Certificate, File.ReadAllText(next.Certificate));
        Expect("CN=old", 2);
        File.WriteAllText(_secret.Key, File.ReadAllText(next.Key));
        Expect("CN=new", 2);
        Assert.All(warnings, warning => Assert.Contains(_secret.Certificate, warning));

        void Expect(string subject, int warningCount)
        {
            var context = getOptions("localhost").ClientCertificateContext!;
            Assert.Same(context, getOptions("localhost").ClientCertificateContext);
            Assert.Equal((subject, warningCount), (context.TargetCertificate.Subject, warnings.Count));
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Console_command_presents_a_renewed_certificate()
    {
        await using var node = await TestNode.Start("node.id=1");
        var at = new IPEndPoint(IPAddress.Loopback, Ports.Take());
        using var console = ChildProcess.Start(
            ProgramTests.Program,
            ["console", "--brokers", $"127.0.0.1:{node.Port}", "--listen", $"{at}", "--tls", _secret.Certificate, "--tls-key", _secret.Key]
        );
        Polling.Until(() => console.HasExited || console.Output.Contains("Console https", StringComparison.Ordinal));
        Assert.False(console.HasExited, console.Errors);
        using var before = new TlsClient(at);
        _secret.Renew("CN=new");
        using var after = new TlsClient(at);
        Assert.Equal(("CN=old", "CN=new"), (before.Server, after.Server));
    }

    [Fact]
    public void Console_explains_a_missing_or_wrong_file()
    {
        static string GetError(string? file, string? key) =>
            Assert.Throws<ArgumentException>(() => ConsoleCertificate.Open(file, key, Assert.Fail)).Message;

        Assert.EndsWith("add --tls FILE", GetError(null, _secret.Key));
        Assert.EndsWith("add --tls-key FILE", GetError(_secret.Certificate, null));
        Assert.Equal($"--tls {_secret.Key} has no certificate", GetError(_secret.Key, _secret.Certificate));
        Assert.StartsWith($"--tls-key {_secret.Ca} has no private key", GetError(_secret.Certificate, _secret.Ca));
        Assert.StartsWith("the private key cannot be used", GetError(_secret.Ca, _secret.Key));
    }

    private ClientSecurity Configure(ClientSecurity security)
    {
        (security.UseTls, security.CaFile, security.CertificateFile, security.KeyFile) = (
            true,
            _secret.Ca,
            _secret.Certificate,
            _secret.Key
        );
        return security;
    }

    private Task<TestNode> StartNode(string setting) =>
        TestNode.Start(
            $"listeners=SSL://127.0.0.1:{Ports.Take()}",
            "inter.broker.listener.name=SSL",
            $"ssl.truststore.location={_secret.Ca}",
            $"ssl.keystore.location={_secret.Certificate}",
            $"barnabas.ssl.keystore.key.location={_secret.Key}",
            setting
        );
}
