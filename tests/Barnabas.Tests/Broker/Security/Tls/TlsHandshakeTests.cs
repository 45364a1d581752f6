using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Security;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Quotas;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>Tests TLS authentication, the resulting principals, and the cost of incomplete handshakes.</summary>
public sealed class TlsHandshakeTests
{
    private const string ForServers = "1.3.6.1.5.5.7.3.1",
        ForClients = "1.3.6.1.5.5.7.3.2";

    public static TheoryData<TransportKind> Kinds => Transports.Kinds;

    [Theory]
    [InlineData("none", "User:ANONYMOUS", "User:ANONYMOUS")]
    [InlineData("requested", "User:ANONYMOUS", "User:CN=alice,O=Example")]
    [InlineData("required", null, "User:CN=alice,O=Example")]
    [ConfigKey("ssl.client.auth")]
    public async Task Principal_is_the_subject_of_the_client_certificate(string clientAuth, string? without, string with)
    {
        var authority = new TestCertificateAuthority();
        using var files = new TlsFiles(authority, null, ("ssl.client.auth", clientAuth));
        await using var server = new TestServer(Transports.Any, TestServer.Table(new WhoAmI()), tls: files.Listener);
        using var alice = new TlsClient(
            server.Listener.EndPoint,
            authority.Issue(new TestCertificateOptions { Subject = "CN=alice, O=Example", Usages = [ForClients] })
        );
        Assert.Equal(with, GetPrincipal(alice));
        if (without is not null)
        {
            using var anonymous = new TlsClient(server.Listener.EndPoint);
            Assert.Equal(without, GetPrincipal(anonymous));
            return;
        }

        Assert.ThrowsAny<IOException>(() => GetPrincipal(new TlsClient(server.Listener.EndPoint)));
        await WaitForWarning(server, "the peer sent no certificate");
    }

    [Theory]
    [InlineData("expired", "certificate has expired")]
    [InlineData("stranger", "unable to get local issuer certificate")]
    [InlineData("server", "unsuitable certificate purpose")]
    public async Task Invalid_client_certificate_is_rejected(string kind, string cause)
    {
        var authority = new TestCertificateAuthority();
        using var files = new TlsFiles(authority, null, ("ssl.client.auth", "requested"));
        await using var server = new TestServer(Transports.Any, TestServer.Table(new WhoAmI()), tls: files.Listener);
        var certificate = kind switch
        {
            "expired" => authority.Issue(new TestCertificateOptions { Validity = TimeSpan.FromDays(-1) }),
            "server" => authority.Issue(new TestCertificateOptions { Usages = [ForServers] }),
            _ => new TestCertificateAuthority("stranger").Issue(),
        };
        Assert.ThrowsAny<IOException>(() => GetPrincipal(new TlsClient(server.Listener.EndPoint, certificate)));
        await WaitForWarning(server, cause);
        Assert.Equal((1, 0), server.Server.FailedHandshakeCounts);
    }

    [Fact]
    public async Task Keystore_used_as_truststore_admits_only_its_own_certificate()
    {
        var authority = new TestCertificateAuthority();
        var own = authority.Issue();
        using var files = new TlsFiles(authority, null, ("ssl.client.auth", "required"), ("ssl.truststore.password", "s3cret"));
        X509Certificate2Collection store = [own, X509Certificate2.CreateFromPem(authority.Pem)];
        File.WriteAllBytes(files.TrustStore, store.ExportPkcs12(Pkcs12ExportPbeParameters.Pbes2Aes256Sha256, "s3cret"));
        files.Source.Reload(files.Config, DateTimeOffset.UtcNow);
        await using var server = new TestServer(Transports.Any, TestServer.Table(new WhoAmI()), tls: files.Listener);
        using var node = new TlsClient(server.Listener.EndPoint, own);
        Assert.Equal("User:CN=node", GetPrincipal(node));
        var colleague = authority.Issue(new TestCertificateOptions { Subject = "CN=colleague" });
        Assert.ThrowsAny<IOException>(() => GetPrincipal(new TlsClient(server.Listener.EndPoint, colleague)));
    }

    [Fact]
    public async Task Self_signed_certificate_is_accepted_only_if_it_is_in_the_truststore()
    {
        var (alice, namesake) = (new TestCertificateAuthority("alice"), new TestCertificateAuthority("alice"));
        using var files = new TlsFiles(new TestCertificateAuthority(), null, ("ssl.client.auth", "required"));
        await using var server = new TestServer(Transports.Any, TestServer.Table(new WhoAmI()), tls: files.Listener);
        Assert.ThrowsAny<IOException>(() => ConnectAs(alice));
        await WaitForWarning(server, "self-signed certificate");
        File.AppendAllText(files.TrustStore, alice.Pem);
        files.Source.Reload(files.Config, DateTimeOffset.UtcNow);
        Assert.Equal("User:CN=alice", ConnectAs(alice));
        Assert.ThrowsAny<IOException>(() => ConnectAs(namesake));

        string ConnectAs(TestCertificateAuthority owner)
        {
            using var client = new TlsClient(server.Listener.EndPoint, owner.Certificate);
            return GetPrincipal(client);
        }
    }

    /// <summary>A regular expression can take exponential time to fail.</summary>
    [Theory]
    [InlineData("RULE:^CN=(a)+$/$1/", "no rule of ssl.principal.mapping.rules matches")]
    [InlineData("RULE:^CN=(a+)+$/$1/,DEFAULT", "took more than 100 ms")]
    public async Task Client_without_a_mapped_principal_is_rejected_and_others_still_connect(string rules, string cause)
    {
        var authority = new TestCertificateAuthority();
        using var files = new TlsFiles(authority, null, ("ssl.client.auth", "required"), ("ssl.principal.mapping.rules", rules));
        await using var server = new TestServer(Transports.Any, TestServer.Table(new WhoAmI()), tls: files.Listener);
        Assert.ThrowsAny<IOException>(() =>
            GetPrincipal(
                new TlsClient(
                    server.Listener.EndPoint,
                    authority.Issue(new TestCertificateOptions { Subject = $"CN={new string('a', 60)}!" })
                )
            )
        );
        await WaitForWarning(server, cause);
        using var alice = new TlsClient(server.Listener.EndPoint, authority.Issue(new TestCertificateOptions { Subject = "CN=a" }));
        Assert.Equal("User:a", GetPrincipal(alice));
    }

    /// <summary>Trust both CAs, issue new certificates, then remove the old CA. No client that has switched is disconnected.</summary>
    [Fact]
    public async Task CA_is_rotated_in_three_steps()
    {
        var (old, next) = (new TestCertificateAuthority("old"), new TestCertificateAuthority("next"));
        using var files = new TlsFiles(old, null, ("ssl.client.auth", "required"));
        await using var server = new TestServer(Transports.Any, TestServer.Table(new WhoAmI()), tls: files.Listener);
        foreach (
            var (trusted, isOldAccepted, isNextAccepted) in new[]
            {
                (old.Pem, true, false),
                (old.Pem + next.Pem, true, true),
                (next.Pem, false, true),
            }
        )
        {
            File.WriteAllText(files.TrustStore, trusted);
            files.Source.Reload(files.Config, DateTimeOffset.UtcNow);
            Assert.Equal((isOldAccepted, isNextAccepted), (CanConnect(old), CanConnect(next)));
        }

        bool CanConnect(TestCertificateAuthority authority)
        {
            try
            {
                using var client = new TlsClient(server.Listener.EndPoint, authority.Issue());
                return GetPrincipal(client) == "User:CN=node";
            }
            catch (IOException)
            {
                return false;
            }
        }
    }

    /// <summary>Operators need to know which clients still use the old CA before they remove it.</summary>
    [Fact]
    public async Task Certificate_use_is_tracked_per_CA()
    {
        var (old, next) = (new TestCertificateAuthority("old"), new TestCertificateAuthority("next"));
        using var files = new TlsFiles(old, null, ("ssl.client.auth", "required"));
        File.WriteAllText(files.TrustStore, old.Pem + next.Pem);
        files.Source.Reload(files.Config, DateTimeOffset.UtcNow);
        await using var server = new TestServer(Transports.Any, TestServer.Table(new WhoAmI()), tls: files.Listener);
        using var alice = new TlsClient(server.Listener.EndPoint, next.Issue(new TestCertificateOptions { Subject = "CN=alice" }));
        GetPrincipal(alice);
        using (var bob = new TlsClient(server.Listener.EndPoint, old.Issue(new TestCertificateOptions { Subject = "CN=bob" })))
        {
            GetPrincipal(bob);
            Assert.Equal([("CN=next", "CN=alice", true), ("CN=old", "CN=bob", true)], Uses());
        }

        await TestServer.Until(() => Uses().SequenceEqual([("CN=next", "CN=alice", true), ("CN=old", "CN=bob", false)]));

        IEnumerable<(string, string, bool)> Uses() =>
            files
                .Listener.CaUsage.GetAll(long.MaxValue)
                .Select(use => (use.Authority.Subject, use.Subject, use.LastMs == long.MaxValue))
                .Order();
    }

    /// <summary>Clients send their intermediate CAs, and a truststore may contain intermediate CAs too.</summary>
    [Fact]
    public async Task Full_certificate_chains_are_sent_and_accepted()
    {
        var root = new TestCertificateAuthority("root");
        var issuer = new TestCertificateAuthority("issuer", new TestCertificateAuthority("between", root));
        using var files = new TlsFiles(issuer, null, ("ssl.client.auth", "required"));
        File.WriteAllText(files.TrustStore, new TestCertificateAuthority("other").Pem + root.Pem);
        files.Source.Reload(files.Config, DateTimeOffset.UtcNow);
        await using var server = new TestServer(Transports.Any, TestServer.Table(new WhoAmI()), tls: files.Listener);
        var chain = new System.Security.Cryptography.X509Certificates.X509Certificate2Collection();
        chain.ImportFromPem(issuer.Chain);
        using var client = new TlsClient(server.Listener.EndPoint, configure: options =>
            options.ClientCertificateContext = System.Net.Security.SslStreamCertificateContext.Create(
                issuer.Issue(new TestCertificateOptions { Subject = "CN=bob" }),
                chain,
                offline: true
            )
        );
        Assert.Equal("User:CN=bob", GetPrincipal(client));
        Assert.Contains("CN=issuer", client.ChainSubjects);
        Assert.Contains("CN=between", client.ChainSubjects);
    }

    /// <summary>
    /// A client could otherwise choose the URLs that the broker requests, and an unresponsive host would block other clients.
    /// </summary>
    [Fact]
    public async Task Missing_issuer_certificate_is_not_downloaded()
    {
        using var elsewhere = new TcpListener(IPAddress.Loopback, 0);
        elsewhere.Start();
        var root = new TestCertificateAuthority("root");
        var issuer = new TestCertificateAuthority("issuer", root);
        using var files = new TlsFiles(root, null, ("ssl.client.auth", "required"));
        await using var server = new TestServer(Transports.Any, TestServer.Table(new WhoAmI()), tls: files.Listener);
        var at = new Uri($"http://{elsewhere.LocalEndpoint}/issuer.crt");
        Assert.ThrowsAny<IOException>(() =>
            GetPrincipal(new TlsClient(server.Listener.EndPoint, issuer.Issue(new TestCertificateOptions { IssuerUrl = at })))
        );
        await WaitForWarning(server, "unable to");
        Assert.False(elsewhere.Pending());
    }

    [Fact]
    public async Task Reconnecting_client_is_validated_again()
    {
        var authority = new TestCertificateAuthority();
        using var files = new TlsFiles(authority, null, ("ssl.client.auth", "required"));
        await using var server = new TestServer(Transports.Any, TestServer.Table(new WhoAmI()), tls: files.Listener);
        var alice = authority.Issue();
        for (var i = 0; i < 3; i++)
        {
            using var client = new TlsClient(server.Listener.EndPoint, alice);
            Assert.Equal("User:CN=node", GetPrincipal(client));
        }

        File.WriteAllText(files.TrustStore, new TestCertificateAuthority().Pem);
        files.Source.Reload(files.Config, DateTimeOffset.UtcNow);
        Assert.ThrowsAny<IOException>(() => GetPrincipal(new TlsClient(server.Listener.EndPoint, alice)));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Probes_are_counted_and_failed_handshakes_are_logged_once_a_minute(TransportKind kind)
    {
        var time = new ManualTime();
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(kind, TestServer.Table(new WhoAmI()), time: time, tls: files.Listener);
        for (var i = 0; i < 20; i++)
        {
            server.Connect().Dispose();
        }

        await TestServer.Until(() => server.Server.FailedHandshakeCounts == (0, 20));
        Assert.Empty(server.Warnings);
        for (var i = 1; i <= 5; i++)
        {
            using var plain = server.Connect();
            plain.Send(TestClient.Frame(ApiKey.ApiVersions, 0, 1, []));
            await TestServer.Until(() => server.Server.FailedHandshakeCounts == (i, 20));
            Assert.Null(plain.Receive());
        }

        Assert.Equal("listener PLAINTEXT: TLS handshake with 127.0.0.1 failed: the peer is not using TLS", Assert.Single(server.Warnings));
        time.Advance(TimeSpan.FromMinutes(1));
        await server.WaitForLoopClocks();
        using var later = server.Connect();
        later.Send("GET / HTTP/1.1\r\n\r\n"u8);
        await TestServer.Until(() => server.Warnings.Count == 2);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Client_that_exits_during_its_handshake_is_counted_without_a_warning(TransportKind kind)
    {
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(kind, TestServer.Table(new WhoAmI()), tls: files.Listener);
        using (var client = server.Connect())
        {
            client.Send(TlsClient.CreateClientHello());
        }

        await TestServer.Until(() => (server.Server.FailedHandshakeCounts.Failed, server.Server.PendingHandshakeCount) == (1, 0));
        Assert.Empty(server.Warnings);
    }

    [Fact]
    public async Task TLS_client_on_a_plaintext_listener_is_closed_and_logged()
    {
        await using var server = new TestServer(Transports.Any, TestServer.Table(new WhoAmI()));
        Assert.ThrowsAny<IOException>(() => new TlsClient(server.Listener.EndPoint));
        Assert.Equal(
            "listener PLAINTEXT closed the connection from 127.0.0.1: the client uses TLS; "
                + "set security.protocol=PLAINTEXT on the client",
            Assert.Single(server.Warnings)
        );
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public async Task Idle_connections_time_out_and_do_not_block_others(TransportKind kind)
    {
        const int EachLoop = 50,
            Many = (2 * EachLoop) + 20;
        var time = new ManualTime();
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(
            kind,
            TestServer.Table(new WhoAmI()),
            new NetworkLimits { MaxPendingHandshakes = EachLoop },
            time,
            tls: files.Listener
        );
        using var known = new TlsClient(server.Listener.EndPoint);
        var silent = Enumerable.Range(0, Many).Select(_ => server.Connect()).ToList();

        // The oldest idle connections have been evicted, and real clients can still connect.
        await TestServer.Until(() =>
            (server.Server.FailedHandshakeCounts.Silent, server.Server.PendingHandshakeCount) == (20, 2 * EachLoop)
        );
        using (var client = new TlsClient(server.Listener.EndPoint))
        {
            Assert.Equal("User:ANONYMOUS", GetPrincipal(client));
        }

        Assert.True(server.Server.FailedHandshakeCounts.Silent < Many);
        time.Advance(TimeSpan.FromMilliseconds(TlsHandshakes.TimeoutMs));
        await TestServer.Until(() => server.Server.FailedHandshakeCounts.Silent == Many);
        silent.ForEach(client => Assert.Null(client.Receive()));
        Assert.Equal("User:ANONYMOUS", GetPrincipal(known));
        Assert.Equal((2, 0), (server.Server.CompletedHandshakeCount, server.Server.PendingHandshakeCount));
    }

    /// <summary>
    /// A ClientHello may arrive in fragments. Only a complete one gets a response, and few unfinished handshakes are kept.
    /// </summary>
    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Partial_ClientHello_waits_for_the_remaining_bytes(TransportKind kind)
    {
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(
            kind,
            TestServer.Table(new WhoAmI()),
            new NetworkLimits { MaxActiveHandshakes = 2 },
            tls: files.Listener
        );
        var clientHello = TlsClient.CreateClientHello();
        var halves = Enumerable.Range(0, 10).Select(_ => server.Connect()).ToList();
        foreach (var piece in (byte[][])[clientHello[..3], clientHello[3..100]])
        {
            halves.ForEach(half => half.Send(piece));
            using var client = new TlsClient(server.Listener.EndPoint);
            Assert.Equal("User:ANONYMOUS", GetPrincipal(client));
        }

        Assert.Equal((10, 0), (server.Server.PendingHandshakeCount, server.Server.FailedHandshakeCounts.Failed));
        halves.ForEach(half => half.Send(clientHello.AsSpan(100)));
        await TestServer.Until(() => (server.Server.FailedHandshakeCounts.Failed, server.Server.PendingHandshakeCount) == (6, 4));
        halves.ForEach(half => half.Dispose());
        await TestServer.Until(() => server.Server.PendingHandshakeCount == 0);
    }

    /// <summary>
    /// A handshake costs as much as hundreds of requests. A burst of handshakes, such as after a restart, would stall established
    /// connections.
    /// </summary>
    [Fact]
    public void One_ClientHello_is_processed_per_poll()
    {
        using var files = new TlsFiles(new TestCertificateAuthority());
        var (host, countResponses) = SendConcurrentClientHellos(files.Listener, 5, new NetworkLimits());
        for (var polls = 0; polls <= 5; polls++)
        {
            Assert.Equal(polls, countResponses());
            host.Advance(1);
        }
    }

    /// <summary>Otherwise a flood that has ended would still delay later clients.</summary>
    [Fact]
    public void Evicted_connection_does_not_use_a_handshake_slot()
    {
        using var files = new TlsFiles(new TestCertificateAuthority());
        var (host, countResponses) = SendConcurrentClientHellos(files.Listener, 2000, new NetworkLimits { MaxPendingHandshakes = 5 });
        for (var polls = 0; polls < 5; polls++)
        {
            host.Advance(1);
        }

        Assert.Equal(5, countResponses());
    }

    /// <summary>
    /// The handshake is the main cost of a connection, and these clients never finish it. The burst covers ten seconds, and connections may
    /// wait for five more.
    /// </summary>
    [Fact]
    public void Connection_rate_quota_applies_before_the_handshake()
    {
        var quotas = new ClientQuotas(new QuotaWindow(11, 1), new QuotaWindow(11, 1));
        quotas.OnMetadata(QuotaRecords.Change(("connection_creation_rate", 1, [("ip", null)])));
        using var files = new TlsFiles(new TestCertificateAuthority());
        var (host, countResponses) = SendConcurrentClientHellos(files.Listener, 100, new NetworkLimits(), quotas);
        foreach (var count in (int[])[10, 11, 12, 13, 14, 15, 15])
        {
            for (var ms = 0; ms < 950; ms++)
            {
                host.Advance(1);
            }

            Assert.Equal(count, countResponses());
            host.Advance(50);
        }
    }

    /// <summary>Slow clients stop during or after their ClientHello. The others close or reset the connection at that point.</summary>
    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public async Task Thousands_of_slow_and_aborted_handshakes_do_not_block_or_leak(TransportKind kind)
    {
        const int Each = 1000,
            BatchSize = 20;
        var time = new ManualTime();
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(kind, TestServer.Table(new WhoAmI()), time: time, tls: files.Listener);
        using var known = new TlsClient(server.Listener.EndPoint);
        var (clientHello, slow) = (TlsClient.CreateClientHello(), new List<TestClient>());
        for (var i = 0; i < Each; i++)
        {
            var sent = clientHello[..(i % 9 == 0 ? clientHello.Length : 1 + (i % clientHello.Length))];
            slow.Add(server.Connect());
            slow[^1].Send(sent);
            using var aborted = server.Connect();
            aborted.Send(sent);
            aborted.Socket.LingerState = new LingerOption(i % 2 == 0, 0);

            // This client is accepted after the others, so waiting for it keeps the backlog from overflowing.
            if (i % BatchSize == 0)
            {
                using var fresh = new TlsClient(server.Listener.EndPoint);
                Assert.Equal(("User:ANONYMOUS", "User:ANONYMOUS"), (GetPrincipal(fresh), GetPrincipal(known)));
            }
        }

        await TestServer.Until(() => (Ended(), server.Server.PendingHandshakeCount) == (Each, Each));
        time.Advance(TimeSpan.FromMilliseconds(TlsHandshakes.TimeoutMs));
        await TestServer.Until(() => (Ended(), server.Server.PendingHandshakeCount, server.Server.ConnectionCount) == (2 * Each, 0, 1));
        Assert.Equal("User:ANONYMOUS", GetPrincipal(known));
        Assert.Empty(server.Faults);
        slow.ForEach(client => client.Dispose());

        long Ended() => server.Server.FailedHandshakeCounts.Failed + server.Server.FailedHandshakeCounts.Silent;
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Shutdown_does_not_wait_for_handshakes(TransportKind kind)
    {
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(kind, TestServer.Table(new WhoAmI()), tls: files.Listener);
        using var silent = server.Connect();
        using var half = server.Connect();
        half.Send([22, 3, 1, 2, 0]);
        await TestServer.Until(() => server.Server.ConnectionCount == 2);
        await server.Stop();
        Assert.Null(silent.Receive());
        Assert.Equal(0, server.Server.ConnectionCount);
    }

    /// <summary>
    /// Simulates one poll that finds a ClientHello on many connections. Returns the host and a function that counts the responses.
    /// </summary>
    private static (PumpHost Host, Func<int> CountResponses) SendConcurrentClientHellos(
        ListenerTls tls,
        int count,
        NetworkLimits limits,
        ClientQuotas? quotas = null
    )
    {
        var host = new PumpHost();
        var loop = new Loop("net", host, host);
        ITransportAcceptor listener = new NetworkServer(new IdleTransport(), [loop], limits) { Quotas = quotas }.Listen(
            "SSL",
            new IPEndPoint(IPAddress.Loopback, 1),
            TestServer.Table(new WhoAmI()),
            paused: false,
            tls
        );
        var (clientHello, responses) = (TlsClient.CreateClientHello(), Enumerable.Range(0, count).Select(_ => new Queue<byte>()).ToList());
        loop.Post(
            new ActionTask(() =>
                responses.ForEach(response =>
                {
                    var socket = new MemorySocket(new Queue<byte>(clientHello), response, change: null);
                    Assert.True(listener.Admit(socket.RemoteEndPoint));
                    listener.OnAccepted(socket, loop)?.OnReadable();
                })
            )
        );
        host.Pump();
        return (host, () => responses.Count(response => response.Count > 0));
    }

    private static string GetPrincipal(TlsClient client)
    {
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
        return client.Receive() is { } reply ? System.Text.Encoding.UTF8.GetString(reply.AsSpan(4)) : throw new EndOfStreamException();
    }

    private static Task WaitForWarning(TestServer server, string text) =>
        TestServer.Until(() => server.Warnings.Exists(line => line.Contains(text, StringComparison.Ordinal)));

    /// <summary>A transport that never accepts connections. Stateless.</summary>
    private sealed class IdleTransport : ITransport, ITransportListener
    {
        public IPEndPoint EndPoint { get; } = new(IPAddress.Loopback, 1);

        public bool Paused { get; set; }

        public ITransportListener Listen(
            IPEndPoint endPoint,
            int maxBacklog,
            IReadOnlyList<Loop> loops,
            ITransportAcceptor acceptor,
            bool paused
        ) => this;

        public ITransportSocket Connect(string host, IPEndPoint endPoint, Loop loop, ITransportEvents events) =>
            throw new NotSupportedException();

        public void Resolve(string host, Loop loop, Action<IReadOnlyList<IPAddress>> done) => throw new NotSupportedException();

        public void Close() { }
    }

    /// <summary>Responds with the connection's principal. Stateless.</summary>
    private sealed class WhoAmI : IRequestHandler
    {
        public ApiKey Key => ApiKey.Heartbeat;

        public void Handle(Request request)
        {
            Principal principal = request.Connection.Principal;
            request.Reply.WriteUtf8(principal.ToString());
            request.Complete();
        }
    }
}
