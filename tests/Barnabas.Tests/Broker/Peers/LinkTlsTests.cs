using System.Text;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Network;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Broker.Security.Tls;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Broker.Security.Tls;

namespace Barnabas.Tests.Broker.Peers;

/// <summary>Tests peer connections over TLS: which peer certificates this node accepts, and which certificate it presents.</summary>
public sealed class LinkTlsTests : IDisposable
{
    private const string ForServers = "1.3.6.1.5.5.7.3.1", ForClients = "1.3.6.1.5.5.7.3.2", NoHosts = "ssl.endpoint.identification.algorithm";

    private readonly TempFolder _folder = new();
    private readonly TestAuthority _authority = new();
    private readonly List<string> _askers = [], _refusals = [];
    private readonly MemoryStream _log = new();

    /// <summary>
    /// Public CAs do not issue client certificates, so a node can have a second certificate for its outgoing connections.
    /// </summary>
    [Fact]
    [ConfigKey("barnabas.ssl.client.keystore.location")]
    public async Task Node_presents_its_client_certificate_if_it_has_one()
    {
        File.WriteAllText(_folder.At("links.pem"), _authority.Store(new TestCertificate { Subject = "CN=link", Usages = [ForClients] }));
        Assert.True(await IsAnswered(_authority, new TestCertificate(), ("barnabas.ssl.client.keystore.location", _folder.At("links.pem"))));
        Assert.Equal(["CN=link"], _askers);
        Assert.Equal(("CN=authority", "CN=node"), Uses.All(nowMs: 0).Select(use => (use.Authority.Subject, use.Subject)).Single());
        Assert.DoesNotContain("not valid for client authentication", Log);

        Assert.False(await IsAnswered(_authority, new TestCertificate()));
        Assert.Contains("the certificate is not valid for client authentication, so other nodes will reject it; set barnabas.ssl.client.keystore.location", Log);
    }

    [Theory]
    [InlineData(false, true, false, "the peer's certificate was rejected: certificate signature failure")]
    [InlineData(true, false, false, "the peer's certificate was rejected: IP address mismatch")]
    [InlineData(true, false, true, null)]
    [ConfigKey("ssl.endpoint.identification.algorithm")]
    public async Task Peer_certificate_must_be_trusted_and_match_the_host(bool isKnown, bool isOfHost, bool isAnyHost, string? refusal)
    {
        File.WriteAllText(_folder.At("links.pem"), _authority.Store());
        (string, string) own = ("barnabas.ssl.client.keystore.location", _folder.At("links.pem")), hosts = (NoHosts, "");
        var isAnswered = await IsAnswered(
            isKnown ? _authority : new TestAuthority(), new TestCertificate { Host = isOfHost ? "localhost" : null }, isAnyHost ? [own, hosts] : [own]);
        Assert.Equal(refusal is null, isAnswered);
        Assert.StartsWith(refusal ?? "", _refusals.FirstOrDefault() ?? "");
    }

    public void Dispose() => _folder.Dispose();

    private AuthorityUses Uses { get; } = new();

    private string Log => Encoding.UTF8.GetString(_log.ToArray());

    /// <summary>Sends a request to a peer that has this certificate and requires mTLS. Returns false if the handshake fails.</summary>
    private async Task<bool> IsAnswered(TestAuthority peers, TestCertificate peer, params (string Key, string Value)[] settings)
    {
        using var files = new TlsFiles(peers, peer, ("ssl.client.auth", "required"));
        File.WriteAllText(files.TrustStore, _authority.Pem);
        files.Source.Look(files.Config, DateTimeOffset.UtcNow);
        await using var server = new TestServer(Wires.Any, TestServer.Table(new ApiVersionsHandler(() => FeatureView.Empty), new HandlerOf(ApiKey.Heartbeat, request =>
        {
            _askers.Add(request.Connection.Principal.Name);
            request.Complete(new HeartbeatResponse());
        })), tls: files.Listener);

        File.WriteAllText(_folder.At("own.pem"), _authority.Store(new TestCertificate { Usages = [ForServers] }));
        File.WriteAllText(_folder.At("authority.pem"), _authority.Pem);
        var config = new Dictionary<string, string> { ["ssl.keystore.location"] = _folder.At("own.pem"), ["ssl.truststore.location"] = _folder.At("authority.pem") };
        foreach (var (key, value) in settings)
        {
            config[key] = value;
        }

        var source = new TlsSource("links", null, read => TlsSettings.OfLinks(read, "SSL"), new OperatorLog(_log, isJson: false, LogLevel.Info));
        source.Open(BrokerConfig.Of(config), DateTimeOffset.UtcNow);
        var loop = new Loop("links", server.Group.Io[0], SystemClock.Instance);
        var ended = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var wire = new TlsWire(OperatingSystem.IsLinux() ? new EpollWire() : new SocketWire(), () => source.Context, Uses, (_, _, cause, _) =>
        {
            _refusals.Add(cause);
            ended.TrySetResult(false);
        });
        var links = new LinkLoop(wire, loop, new Randomness(1), "test");
        var call = new LinkCall<HeartbeatResponse>(new HeartbeatRequest(), (_, fault) => ended.TrySetResult(fault == LinkFault.None));
        loop.Post(new ActionTask(() => links.To(new HostAndPort("127.0.0.1", server.Listener.EndPoint.Port)).Ask(call, 60_000)));
        var isAnswered = await ended.Task.WaitAsync(TimeSpan.FromSeconds(90));
        loop.Post(new ActionTask(links.Close));
        return isAnswered;
    }
}
