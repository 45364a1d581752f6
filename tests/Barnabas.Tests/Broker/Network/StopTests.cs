using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Checks that a stopping server finishes its requests and leaks nothing.</summary>
[Collection(nameof(WholeProcess))]
public sealed class StopTests
{
    public static TheoryData<TransportKind> Kinds => Transports.Kinds;

    [PeerTheory(Need.Linux)]
    [MemberData(nameof(Kinds))]
    public async Task Fifty_restarts_leak_no_thread_descriptor_or_port(TransportKind kind)
    {
        await AssertNoBrokerThreads();
        var endPoint = await StartRequestAndStop(kind, new IPEndPoint(IPAddress.Loopback, 0));
        await TestServer.Until(() => Threads() == 0);
        var descriptors = Descriptors();
        for (var i = 0; i < 50; i++)
        {
            await StartRequestAndStop(kind, endPoint);
        }

        await TestServer.Until(() => Threads() == 0);

        // The runtime opens a few descriptors too. A leak of one per start would add fifty.
        Polling.Until(
            () => Descriptors().Length < descriptors.Length + 10,
            $"closing {string.Join(", ", Descriptors().Except(descriptors))}"
        );
        using var taken = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        taken.Bind(endPoint);
    }

    [PeerTheory(Need.Linux)]
    [MemberData(nameof(Kinds))]
    public async Task Fifty_concurrent_servers_share_their_threads(TransportKind kind)
    {
        await AssertNoBrokerThreads();
        var table = TestServer.Table(new EchoHandler(ApiKey.Heartbeat));
        var servers = Enumerable.Range(0, 50).Select(_ => new TestServer(kind, table)).ToList();
        foreach (var server in servers)
        {
            SendHeartbeat(server.Listener.EndPoint);
        }

        // There are two I/O threads, one control thread, three background threads and six reader threads.
        Assert.Equal(12, Threads());
        foreach (var server in servers)
        {
            await server.DisposeAsync();
        }

        await TestServer.Until(() => Threads() == 0);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Stop_completes_requests_in_flight_and_starts_no_others(TransportKind kind)
    {
        BackgroundPool? pool = null;
        using var gate = new ManualResetEventSlim();
        var handler = new DelegateHandler(ApiKey.Heartbeat, request => pool!.Post(
                new ActionTask(() =>
                {
                    gate.Wait(Polling.Limit);
                    request.Complete();
                })
            ));
        await using var server = new TestServer(kind, TestServer.Table(handler));
        pool = server.Background;
        using var busy = server.Connect();
        using var idle = server.Connect();
        busy.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
        busy.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 2, []));
        await TestServer.Until(() => server.Server.RequestBytesHeld > 0 && server.Server.ConnectionCount == 2);
        var stop = server.Stop();
        Assert.Null(idle.Receive());
        Assert.False(stop.IsCompleted);
        gate.Set();
        Assert.Equal(1, TestClient.GetCorrelationId(busy.Receive()));
        Assert.Null(busy.Receive());
        await stop;
        using var late = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        Assert.Throws<SocketException>(() => late.Connect(server.Listener.EndPoint));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Parked_requests_do_not_block_the_stop(TransportKind kind)
    {
        var listener = new CompleteWhenCancelled();
        var parked = 0;
        var handler = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            request.MarkApplied();
            Assert.True(request.TryPark(listener));
            Interlocked.Increment(ref parked);
        });
        await using var server = new TestServer(kind, TestServer.Table(handler));
        using var client = server.Connect();
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
        await TestServer.Until(() => Volatile.Read(ref parked) == 1);
        await server.Stop(TimeSpan.FromMilliseconds(1));
        Assert.Equal(1, listener.Count);
        Assert.Equal(0, server.Server.ConnectionCount);
        Assert.Null(client.Receive());
    }

    /// <summary>Fails early if an earlier test left its broker running.</summary>
    private static async Task AssertNoBrokerThreads()
    {
        for (var attempt = 0; attempt < 10_000 && Threads() > 0; attempt++)
        {
            await Task.Yield();
        }

        Assert.True(Threads() == 0, "an earlier test left its broker running");
    }

    private static async Task<IPEndPoint> StartRequestAndStop(TransportKind kind, IPEndPoint endPoint)
    {
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), at: endPoint);
        SendHeartbeat(server.Listener.EndPoint);
        return server.Listener.EndPoint;
    }

    private static void SendHeartbeat(IPEndPoint endPoint)
    {
        using var client = new TestClient(endPoint);
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, [1]));
        Assert.NotNull(client.Receive());
    }

    /// <summary>Counts only the broker's threads, because those of the runtime and the test runner vary.</summary>
    private static int Threads() => Directory.GetDirectories("/proc/self/task").Count(task => IsBrokerThread(Path.Combine(task, "comm")));

    private static bool IsBrokerThread(string commPath)
    {
        try
        {
            var name = File.ReadAllText(commPath);
            return name.StartsWith("io-", StringComparison.Ordinal)
                || name.StartsWith("control", StringComparison.Ordinal)
                || name.StartsWith("background-", StringComparison.Ordinal)
                || name.StartsWith("reader-", StringComparison.Ordinal)
                || name.StartsWith("disk-", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }

    // The JIT compiler loads assemblies in the background at any time, and the runtime keeps them open.
    private static string[] Descriptors() =>
        [
            .. new DirectoryInfo("/proc/self/fd")
                .GetFiles()
                .Select(file => $"{file.Name} {file.LinkTarget}")
                .Where(descriptor => !descriptor.EndsWith(".dll", StringComparison.Ordinal)),
        ];

    private sealed class CompleteWhenCancelled : ICancelListener
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public void OnCanceled(Request request)
        {
            Interlocked.Increment(ref _count);
            request.Complete();
        }
    }
}

/// <summary>Tests that measure process-wide resources run in this collection, without parallelism.</summary>
[CollectionDefinition(nameof(WholeProcess), DisableParallelization = true)]
public sealed class WholeProcess;
