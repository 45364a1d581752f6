using System.Buffers.Binary;
using Barnabas.Base.Seams;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Checks that file slices are sent intact and in position between written bytes, however slowly the client reads.</summary>
public sealed class SliceTests
{
    private const int FileBytes = 3_000_000;

    public static TheoryData<TransportKind, bool> KindsAndReaders()
    {
        var data = new TheoryData<TransportKind, bool> { { TransportKind.Sockets, false }, { TransportKind.Sockets, true } };
        if (OperatingSystem.IsLinux())
        {
            data.Add(TransportKind.Epoll, false);
            data.Add(TransportKind.Epoll, true);
        }

        return data;
    }

    [Theory]
    [MemberData(nameof(KindsAndReaders))]
    public async Task Responses_with_bytes_and_slices_arrive_intact(TransportKind kind, bool slowReader)
    {
        using var folder = new TempFolder();
        var content = new byte[FileBytes];
        new Random(3).NextBytes(content);
        File.WriteAllBytes(Path.Combine(folder.Path, "log"), content);
        using var file = new FileDisk().Open(Path.Combine(folder.Path, "log"), FileOpen.Read);
        var lease = new CountingLease();
        var handler = new DelegateHandler(ApiKey.Heartbeat, request => RespondWithSlices(request, file, lease));
        await using var server = new TestServer(kind, TestServer.Table(handler));
        using var client = new TestClient(server.Listener.EndPoint, slowReader ? 4096 : 0);
        const int Requests = 20;
        var sender = Task.Run(() =>
        {
            for (var i = 0; i < Requests; i++)
            {
                client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, i, []));
            }
        });
        for (var i = 0; i < Requests; i++)
        {
            Assert.True(client.Receive().AsSpan().SequenceEqual(Expected(i, content)));
        }

        await sender;
        Assert.True(lease.Taken > 0);
        await TestServer.Until(() => lease.Held == 0);
    }

    [PeerFact(Need.Linux)]
    public async Task Request_is_served_between_the_turns_of_a_long_response()
    {
        var (lease, frame) = (new CountingLease(), TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
        Action<Request> onRequest = _ => { };
        var handler = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            _ = request.Reply;
            onRequest(request);
            request.Complete();
        });
        await using var server = new TestServer(TransportKind.Epoll, TestServer.Table(handler));
        var clients = Enumerable.Range(0, server.Loops.Length + 1).Select(_ => server.Connect()).ToList();
        var neighbors = clients.GroupBy(FindLoop).First(group => group.Count() > 1).ToList();
        var source = new PacedSource(() => neighbors[1].Send(frame));
        var sendsBefore = 0;
        onRequest = request =>
        {
            onRequest = _ => sendsBefore = source.Sends;
            lease.Retain();
            request.AddSlice(source, 0, PacedSource.Bytes, lease);
        };

        neighbors[0].Send(frame);
        Assert.All(neighbors[..2], client => Assert.NotNull(client.Receive()));
        Assert.InRange(sendsBefore, 1, source.Sends - 1);
        clients.ForEach(client => client.Dispose());

        string FindLoop(TestClient client)
        {
            var name = "";
            onRequest = request => name = request.Loop.Name;
            client.Send(frame);
            client.Receive();
            return name;
        }
    }

    [Theory]
    [MemberData(nameof(KindsAndReaders))]
    public async Task Truncated_file_closes_the_connection(TransportKind kind, bool small)
    {
        using var folder = new TempFolder();
        File.WriteAllBytes(Path.Combine(folder.Path, "log"), new byte[small ? 10 : 100_000]);
        using var file = new FileDisk().Open(Path.Combine(folder.Path, "log"), FileOpen.Read);
        var lease = new CountingLease();
        var handler = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            _ = request.Reply;
            lease.Retain();
            request.AddSlice(file, 0, small ? 11 : 100_001, lease);
            request.Complete();
        });
        await using var server = new TestServer(kind, TestServer.Table(handler));
        using var client = server.Connect();
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
        Assert.Null(client.Receive());
        await TestServer.Until(() => lease.Held == 0);
    }

    [Theory]
    [MemberData(nameof(KindsAndReaders))]
    public async Task Disconnect_during_a_response_releases_its_slices(TransportKind kind, bool reset)
    {
        using var folder = new TempFolder();
        File.WriteAllBytes(Path.Combine(folder.Path, "log"), new byte[50_000_000]);
        using var file = new FileDisk().Open(Path.Combine(folder.Path, "log"), FileOpen.Read);
        var lease = new CountingLease();
        var handler = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            _ = request.Reply;
            lease.Retain();
            request.AddSlice(file, 0, 50_000_000, lease);
            request.Complete();
        });
        await using var server = new TestServer(kind, TestServer.Table(handler));
        using (var client = server.Connect())
        {
            client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
            client.Socket.Receive(new byte[100]);
            client.Socket.LingerState = new System.Net.Sockets.LingerOption(reset, 0);
        }

        await TestServer.Until(() => lease.Held == 0 && server.Server.ConnectionCount == 0);
    }

    [Theory]
    [MemberData(nameof(KindsAndReaders))]
    public async Task Failed_sendfile_falls_back_to_read_and_send(TransportKind kind, bool slowReader)
    {
        using var folder = new TempFolder();
        var content = new byte[500_000];
        new Random(3).NextBytes(content);
        using var handle = File.OpenHandle(Path.Combine(folder.Path, "log"), FileMode.Create, FileAccess.Write);
        var file = new UnsendableFile(handle, (buffer, position) =>
        {
            content.AsSpan((int)position, buffer.Length).CopyTo(buffer);
            return buffer.Length;
        });
        await using var server = new TestServer(kind, TestServer.Table(CreateSliceHandler(file, content.Length, null)));
        using var client = new TestClient(server.Listener.EndPoint, slowReader ? 4096 : 0);
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
        Assert.True(client.Receive().AsSpan(4).SequenceEqual(content));
    }

    [Theory]
    [MemberData(nameof(KindsAndReaders))]
    public async Task Read_error_while_sending_is_reported(TransportKind kind, bool small)
    {
        using var folder = new TempFolder();
        using var handle = File.OpenHandle(Path.Combine(folder.Path, "log"), FileMode.Create, FileAccess.Write);
        var file = new UnsendableFile(handle, (_, _) => throw new IOException("bad sector"));
        var reported = new TaskCompletionSource<IOException>();
        await using var server = new TestServer(kind, TestServer.Table(CreateSliceHandler(file, small ? 10 : 100_000, reported.SetResult)));
        using var client = server.Connect();
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
        Assert.Null(client.Receive());
        Assert.Equal("bad sector", (await reported.Task.WaitAsync(TimeSpan.FromSeconds(60))).Message);
        Assert.Empty(server.Faults);
    }

    private static DelegateHandler CreateSliceHandler(IByteSource file, int length, Action<IOException>? readFailed) =>
        new(ApiKey.Heartbeat, request =>
        {
            request.AddSlice(request.Reply.Length, file, 0, length, lease: null, readFailed);
            request.Complete();
        });

    private static void RespondWithSlices(Request request, IDiskFile file, CountingLease lease)
    {
        foreach (var (position, length) in Slices(request.CorrelationId))
        {
            request.Reply.WriteInt32(length);
            lease.Retain();
            request.AddSlice(file, position, length, lease);
        }

        request.Reply.WriteInt32(request.CorrelationId);
        request.Complete();
    }

    private static byte[] Expected(int correlationId, byte[] content)
    {
        var expected = new MemoryStream();
        var number = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(number, correlationId);
        expected.Write(number);
        foreach (var (position, length) in Slices(correlationId))
        {
            var prefix = new byte[4];
            BinaryPrimitives.WriteInt32BigEndian(prefix, length);
            expected.Write(prefix);
            expected.Write(content, position, length);
        }

        expected.Write(number);
        return expected.ToArray();
    }

    /// <summary>Returns random slices: empty ones, small ones that are copied, and large ones that the kernel sends.</summary>
    private static IEnumerable<(int Position, int Length)> Slices(int seed)
    {
        var random = new Random(seed);
        for (var i = random.Next(6); i > 0; i--)
        {
            var length = random.Next(3) switch
            {
                0 => random.Next(20),
                1 => random.Next(16_500),
                _ => random.Next(1_000_000),
            };
            yield return (random.Next(FileBytes - length), length);
        }
    }

    private delegate int ReadFunc(Span<byte> buffer, long position);

    /// <summary>A file that is open only for writing, so that sendfile fails.</summary>
    private sealed class UnsendableFile(Microsoft.Win32.SafeHandles.SafeFileHandle handle, ReadFunc read) : IByteSource, IKernelFile
    {
        public int Descriptor => (int)handle.DangerousGetHandle();

        public int Read(Span<byte> buffer, long position) => read(buffer, position);
    }

    /// <summary>Counts its references. Thread-safe.</summary>
    private sealed class PacedSource(Action onFirstSend) : IByteSource
    {
        public const int Bytes = 20_000;

        public int Sends { get; private set; }

        public int MaxBytesPerTurn => Bytes / 100;

        public int Read(Span<byte> buffer, long position)
        {
            if (Sends++ == 0)
            {
                onFirstSend();
            }

            return buffer.Length;
        }
    }

    private sealed class CountingLease : IFileLease
    {
        private int _held;
        private int _taken;

        public int Held => Volatile.Read(ref _held);

        public int Taken => Volatile.Read(ref _taken);

        public void Retain()
        {
            Interlocked.Increment(ref _taken);
            Interlocked.Increment(ref _held);
        }

        public void Release() => Interlocked.Decrement(ref _held);
    }
}
