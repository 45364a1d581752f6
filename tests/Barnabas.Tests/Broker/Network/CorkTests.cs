using System.Reflection;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Checks that TCP_CORK joins the parts of a response, but never holds back the last bytes that were sent.</summary>
public sealed class CorkTests
{
    [PeerTheory(Need.Linux), InlineData(false), InlineData(true)]
    public async Task Socket_is_uncorked_when_the_response_ends(bool endsWithBytes)
    {
        using var response = new FileResponse(sliceBytes: 50_000, slices: 2, endsWithBytes);
        await using var server = response.Serve();
        using var client = server.Connect();
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
        Assert.NotNull(client.Receive());
        Assert.True(response.WasCorked);
        Assert.False(response.IsCorkedAfterTurn());
    }

    [PeerFact(Need.Linux)]
    public async Task Large_slice_does_not_cork_the_socket()
    {
        using var response = new FileResponse(sliceBytes: 100_000, slices: 1, endsWithBytes: true);
        await using var server = response.Serve();
        using var client = server.Connect();
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
        Assert.NotNull(client.Receive());
        Assert.False(response.WasCorkedAtFirst);
    }

    [PeerFact(Need.Linux)]
    public async Task Socket_is_uncorked_when_the_response_blocks()
    {
        using var response = new FileResponse(sliceBytes: 50_000, slices: 1400, endsWithBytes: true);
        await using var server = response.Serve();
        using var client = server.Connect(receiveBufferBytes: 4096);
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));

        // Filling the send buffer can take several turns.
        await TestServer.Until(() => response.WasCorked && !response.IsCorkedAfterTurn());
    }

    /// <summary>Responds with slices of a file, and reads the socket option before each sendfile call. Owned by its test.</summary>
    private sealed class FileResponse(int sliceBytes, int slices, bool endsWithBytes) : IByteSource, IKernelFile, IFileLease, IDisposable
    {
        private const int LevelTcp = 6;
        private const int OptionCork = 3;

        private readonly FileStream _file = File.Create(Path.GetTempFileName(), bufferSize: 1, FileOptions.DeleteOnClose);
        private volatile bool _wasCorked;
        private EpollSocket? _socket;
        private Loop? _loop;

        public bool WasCorked => _wasCorked;

        public bool? WasCorkedAtFirst { get; private set; }

        public int Descriptor
        {
            get
            {
                WasCorkedAtFirst ??= IsCorked();
                _wasCorked |= IsCorked();
                return (int)_file.SafeFileHandle.DangerousGetHandle();
            }
        }

        public TestServer Serve()
        {
            _file.SetLength(sliceBytes);
            return new TestServer(TransportKind.Epoll, TestServer.Table(new DelegateHandler(ApiKey.Heartbeat, Respond)));
        }

        public bool IsCorkedAfterTurn()
        {
            var result = new TaskCompletionSource<bool>();
            _loop!.Post(new ActionTask(() => result.SetResult(IsCorked())));
            Assert.True(result.Task.Wait(Polling.Limit));
            return result.Task.Result;
        }

        public int Read(Span<byte> buffer, long position) => RandomAccess.Read(_file.SafeFileHandle, buffer, position);

        public void Retain() { }

        public void Release() { }

        public void Dispose() => _file.Dispose();

        private void Respond(Request request)
        {
            var fields = request.Connection.GetType().GetFields(BindingFlags.Instance | BindingFlags.NonPublic);
            _socket = fields.Select(each => each.GetValue(request.Connection)).OfType<EpollSocket>().First();
            _loop = request.Loop;
            for (var i = 0; i < slices; i++)
            {
                request.Reply.WriteInt32(sliceBytes);
                request.AddSlice(this, 0, sliceBytes, this);
            }

            if (endsWithBytes)
            {
                request.Reply.WriteInt32(0);
            }

            request.Complete();
        }

        // A failed call leaves the value unchanged, so it cannot pass for an uncorked socket.
        private unsafe bool IsCorked()
        {
            var (value, length) = (1, sizeof(int));
            SystemCalls.GetOption(_socket!.Descriptor, LevelTcp, OptionCork, &value, &length);
            return value != 0;
        }
    }
}
