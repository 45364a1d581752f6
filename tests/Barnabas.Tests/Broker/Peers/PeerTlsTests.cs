using System.Text;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Broker.Security.Tls;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Security.Tls;

namespace Barnabas.Tests.Broker.Peers;

/// <summary>Tests peer connections over TLS: which peer certificates this node accepts, and which certificate it presents.</summary>
public sealed class PeerTlsTests : IDisposable
{
    private const string ForServers = "1.3.6.1.5.5.7.3.1",
        ForClients = "1.3.6.1.5.5.7.3.2",
        NoHosts = "ssl.endpoint.identification.algorithm";

    private readonly TempFolder _folder = new();
    private readonly TestCertificateAuthority _authority = new();
    private readonly List<string> _principals = [],
        _rejections = [];
    private readonly MemoryStream _log = new();

    /// <summary>
    /// Public CAs do not issue client certificates, so a node can have a second certificate for its outgoing connections.
    /// </summary>
    [Fact]
    [ConfigKey("barnabas.ssl.client.keystore.location")]
    public async Task Node_presents_its_client_certificate_if_it_has_one()
    {
        File.WriteAllText(
            _folder.At("links.pem"),
            _authority.IssueKeystore(new TestCertificateOptions { Subject = "CN=link", Usages = [ForClients] })
        );
        Assert.True(
            await TrySend(_authority, new TestCertificateOptions(), ("barnabas.ssl.client.keystore.location", _folder.At("links.pem")))
        );
        Assert.Equal(["CN=link"], _principals);
        Assert.Equal(("CN=authority", "CN=node"), Uses.GetAll(nowMs: 0).Select(use => (use.Authority.Subject, use.Subject)).Single());
        Assert.DoesNotContain("not valid for client authentication", Log);

        Assert.False(await TrySend(_authority, new TestCertificateOptions()));
        Assert.Contains(
            "the certificate is not valid for client authentication, so other nodes will reject it; "
                + "set barnabas.ssl.client.keystore.location",
            Log
        );
    }

    [Theory]
    [InlineData(false, true, false, "the peer's certificate was rejected: certificate signature failure")]
    [InlineData(true, false, false, "the peer's certificate was rejected: IP address mismatch")]
    [InlineData(true, false, true, null)]
    [ConfigKey("ssl.endpoint.identification.algorithm")]
    public async Task Peer_certificate_must_be_trusted_and_match_the_host(
        bool isTrusted,
        bool matchesHost,
        bool isAnyHost,
        string? rejection
    )
    {
        File.WriteAllText(_folder.At("links.pem"), _authority.IssueKeystore());
        (string, string) own = ("barnabas.ssl.client.keystore.location", _folder.At("links.pem")),
            hosts = (NoHosts, "");
        var succeeded = await TrySend(
            isTrusted ? _authority : new TestCertificateAuthority(),
            new TestCertificateOptions { Host = matchesHost ? "localhost" : null },
            isAnyHost ? [own, hosts] : [own]
        );
        Assert.Equal(rejection is null, succeeded);
        Assert.StartsWith(rejection ?? "", _rejections.FirstOrDefault() ?? "");
    }

    public void Dispose() => _folder.Dispose();

    private CaUsageTracker Uses { get; } = new();

    private string Log => Encoding.UTF8.GetString(_log.ToArray());

    /// <summary>Sends a request to a peer that has this certificate and requires mTLS. Returns false if the handshake fails.</summary>
    private async Task<bool> TrySend(
        TestCertificateAuthority peers,
        TestCertificateOptions peer,
        params (string Key, string Value)[] settings
    )
    {
        using var files = new TlsFiles(peers, peer, ("ssl.client.auth", "required"));
        File.WriteAllText(files.TrustStore, _authority.Pem);
        files.Source.Reload(files.Config, DateTimeOffset.UtcNow);
        await using var server = new TestServer(
            Transports.Any,
            TestServer.Table(new ApiVersionsHandler(() => FeatureView.Empty), new DelegateHandler(ApiKey.Heartbeat, request =>
                {
                    _principals.Add(request.Connection.Principal.Name);
                    request.Complete(new HeartbeatResponse());
                })),
            tls: files.Listener
        );

        File.WriteAllText(_folder.At("own.pem"), _authority.IssueKeystore(new TestCertificateOptions { Usages = [ForServers] }));
        File.WriteAllText(_folder.At("authority.pem"), _authority.Pem);
        var config = new Dictionary<string, string>
        {
            ["ssl.keystore.location"] = _folder.At("own.pem"),
            ["ssl.truststore.location"] = _folder.At("authority.pem"),
        };
        foreach (var (key, value) in settings)
        {
            config[key] = value;
        }

        var source = new TlsSource(
            "links",
            null,
            read => TlsSettings.ForPeerConnections(read, "SSL"),
            new OperatorLog(_log, isJson: false, LogLevel.Info)
        );
        source.Open(BrokerConfig.FromSettings(config), DateTimeOffset.UtcNow);
        var loop = new Loop("links", server.Group.Io[0], SystemClock.Instance);
        var ended = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var transport = new TlsTransport(
            OperatingSystem.IsLinux() ? new EpollTransport() : new SocketTransport(),
            () => source.Context,
            Uses,
            (_, _, cause, _) =>
            {
                _rejections.Add(cause);
                ended.TrySetResult(false);
            }
        );
        var links = new PeerConnectionPool(transport, loop, new Randomness(1), "test");
        var call = new PeerCall<HeartbeatResponse>(new HeartbeatRequest(), (_, fault) => ended.TrySetResult(fault == PeerFailure.None));
        loop.Post(
            new ActionTask(() => links.GetConnection(new HostAndPort("127.0.0.1", server.Listener.EndPoint.Port)).Send(call, 60_000))
        );
        var succeeded = await ended.Task.WaitAsync(TimeSpan.FromSeconds(90));
        loop.Post(new ActionTask(links.Close));
        return succeeded;
    }
}
