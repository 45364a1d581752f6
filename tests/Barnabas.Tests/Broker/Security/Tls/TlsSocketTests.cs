using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Security.Tls;
using Barnabas.Messages;
using Barnabas.Protocol.Certificates;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>Checks that frames pass through TLS unchanged, on every transport.</summary>
public sealed class TlsSocketTests
{
    public static TheoryData<TransportKind> Kinds => Transports.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Frames_of_every_size_round_trip(TransportKind kind)
    {
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), tls: files.Listener);
        using var client = new TlsClient(server.Listener.EndPoint);
        var random = new Random(5);
        foreach (var size in (int[])[0, 1, 100, 16_383, 16_384, 16_385, 70_000, 300_000, 5_000_000, 3])
        {
            var body = new byte[size];
            random.NextBytes(body);
            client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, size, body));
            var reply = client.Receive();
            Assert.Equal(size, TestClient.GetCorrelationId(reply));
            Assert.True(reply.AsSpan(4).SequenceEqual(body));
        }

        Assert.Empty(server.Faults);
    }

    /// <summary>OpenSSL buffers more bytes than one read consumes, and the socket does not signal them.</summary>
    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Pipelined_frames_all_get_a_response(TransportKind kind)
    {
        const int Frames = 3000;
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), tls: files.Listener);
        using var client = new TlsClient(server.Listener.EndPoint);
        byte[] all = [.. Enumerable.Range(0, Frames).SelectMany(i => TestClient.Frame(ApiKey.Heartbeat, 0, i, new byte[i % 97]))];
        var sending = Task.Run(() => client.Send(all));
        for (var i = 0; i < Frames; i++)
        {
            var reply = client.Receive();
            Assert.Equal((i, 4 + (i % 97)), (TestClient.GetCorrelationId(reply), reply!.Length));
        }

        await sending;
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public async Task Full_duplex_traffic_with_a_slow_reader_loses_nothing(TransportKind kind)
    {
        const int Frames = 60;
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), tls: files.Listener);
        using var client = new TlsClient(server.Listener.EndPoint);
        var body = new byte[700_001];
        new Random(9).NextBytes(body);
        var sending = Task.Run(() =>
        {
            for (var i = 0; i < Frames; i++)
            {
                client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, i, body));
            }
        });

        // Wait until the socket buffers are full in both directions. Their size depends on the system.
        await TestServer.Until(() =>
            sending.IsCompleted || (client.Socket.Available > 0 && !client.Socket.Poll(0, SelectMode.SelectWrite))
        );
        for (var i = 0; i < Frames; i++)
        {
            var reply = client.Receive();
            Assert.Equal(i, TestClient.GetCorrelationId(reply));
            Assert.True(reply.AsSpan(4).SequenceEqual(body));
        }

        await sending;
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task File_slices_are_sent_completely(TransportKind kind)
    {
        using var folder = new TempFolder();
        var content = new byte[3_000_000];
        new Random(3).NextBytes(content);
        File.WriteAllBytes(folder.At("log"), content);
        using var file = new FileDisk().Open(folder.At("log"), FileOpen.Read);
        var handler = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            request.Reply.WriteInt32(7);
            request.AddSlice(file, 1, content.Length - 1, new NoLease());
            request.Complete();
        });
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(kind, TestServer.Table(handler), tls: files.Listener);
        using var client = new TlsClient(server.Listener.EndPoint);
        for (var i = 0; i < 5; i++)
        {
            client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, i, []));
            Assert.True(client.Receive().AsSpan(8).SequenceEqual(content.AsSpan(1)));
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Client_that_sends_one_byte_at_a_time_is_served(TransportKind kind)
    {
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), tls: files.Listener);
        using var client = new TlsClient(server.Listener.EndPoint, through: stream => new OneByteWriteStream(stream));
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 5, [1, 2, 3]));
        Assert.Equal([0, 0, 0, 5, 1, 2, 3], client.Receive());
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Server_shutdown_closes_TLS_cleanly(TransportKind kind)
    {
        using var files = new TlsFiles(new TestCertificateAuthority());
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), tls: files.Listener);
        using var client = new TlsClient(server.Listener.EndPoint);
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 5, new byte[400_000]));
        Assert.Equal(400_004, client.Receive()!.Length);
        await server.Stop();
        Assert.Null(client.Receive());
    }

    /// <summary>
    /// A client may send a request and close_notify, and then reset the connection. Retrying the send forever would block the I/O loop.
    /// </summary>
    [Theory]
    [InlineData("TLSv1.2"), InlineData("TLSv1.3")]
    public async Task Send_after_close_notify_and_reset_fails_immediately(string version)
    {
        var authority = new TestCertificateAuthority();
        using var files = new TlsFiles(authority, null, ("ssl.enabled.protocols", version));
        using var clientContext = TlsContext.ForClient(
            new TlsSettings(null, null, version, ""),
            null,
            CertificateStore.Read(Encoding.UTF8.GetBytes(authority.Pem), null)
        );
        var (toServer, toClient) = (new Queue<byte>(), new Queue<byte>());
        var socket = new MemorySocket(toServer, toClient, change: null);
        var (client, server) = (
            new TlsSession(clientContext, new MemorySocket(toClient, toServer, change: null), "localhost"),
            new TlsSession(files.Source.Context, socket, null)
        );
        for (var steps = (TlsStep.Pending, TlsStep.Pending); steps != (TlsStep.Done, TlsStep.Done); )
        {
            steps = (client.Handshake(), server.Handshake());
            Assert.DoesNotContain(TlsStep.Failed, (TlsStep[])[steps.Item1, steps.Item2]);
        }

        client.Close(sendCloseNotify: true);
        Assert.Equal(TransportResult.Ended, server.Receive(new byte[100]));
        socket.IsBroken = true;
        Assert.Equal(TransportResult.Broken, await Task.Run(() => server.Send([1, 2, 3], more: false)).WaitAsync(Polling.Limit));
        server.Close(sendCloseNotify: true);
    }

    [Theory]
    [InlineData(SslProtocols.Tls12, "TLSv1.2", true)]
    [InlineData(SslProtocols.Tls13, "TLSv1.3", true)]
    [InlineData(SslProtocols.Tls12, "TLSv1.3", false)]
    [InlineData(SslProtocols.Tls13, "TLSv1.2", false)]
    [InlineData(SslProtocols.Tls12, "", true)]
    [InlineData(SslProtocols.Tls13, "", true)]
    [ConfigKey("ssl.enabled.protocols")]
    public async Task Only_enabled_TLS_versions_are_negotiated(SslProtocols version, string enabled, bool isAccepted)
    {
        using var files = new TlsFiles(new TestCertificateAuthority(), null, ("ssl.enabled.protocols", enabled));
        await using var server = new TestServer(Transports.Any, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), tls: files.Listener);
        void Connect() => new TlsClient(server.Listener.EndPoint, configure: options => options.EnabledSslProtocols = version).Dispose();
        if (isAccepted)
        {
            Connect();
            return;
        }

        Assert.ThrowsAny<Exception>(Connect);
        await TestServer.Until(() => server.Warnings.Exists(line => line.Contains("no TLS version", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("TLS_AES_128_GCM_SHA256", "TLS_AES_128_GCM_SHA256")]
    [InlineData("TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384")]
    [ConfigKey("ssl.cipher.suites")]
    public async Task Only_configured_cipher_suites_are_negotiated(string named, string used)
    {
        using var files = new TlsFiles(new TestCertificateAuthority(), null, ("ssl.cipher.suites", named));
        await using var server = new TestServer(Transports.Any, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), tls: files.Listener);
        using var client = new TlsClient(server.Listener.EndPoint);
        Assert.Equal(used, client.Cipher);
    }

    /// <summary>A lease for a file that the test keeps open. Stateless.</summary>
    private sealed class NoLease : IFileLease
    {
        public void Retain() { }

        public void Release() { }
    }

    /// <summary>Writes one byte at a time. Owned by its connection.</summary>
    private sealed class OneByteWriteStream(Stream inner) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override void Flush() => inner.Flush();

        public override int Read(byte[] buffer, int offset, int count) => inner.Read(buffer, offset, count);

        public override int Read(Span<byte> buffer) => inner.Read(buffer);

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count)
        {
            for (var i = 0; i < count; i++)
            {
                inner.Write(buffer, offset + i, 1);
            }
        }

        public override void Write(ReadOnlySpan<byte> buffer) => Write(buffer.ToArray(), 0, buffer.Length);
    }
}
