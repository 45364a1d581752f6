using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Network;

/// <summary>
/// Checks that each limit pauses socket reads instead of growing memory, and that reading resumes when capacity is available.
/// </summary>
public sealed class BackpressureTests
{
    public static TheoryData<TransportKind> Kinds => Transports.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public async Task Client_that_does_not_read_responses_is_not_read(TransportKind kind)
    {
        const int Requests = 2_000;
        var started = 0;
        var handler = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            Interlocked.Increment(ref started);
            request.Reply.Take(100_000).Clear();
            request.Complete();
        });
        await using var server = new TestServer(kind, TestServer.Table(handler, new EchoHandler(ApiKey.Metadata)));
        // Otherwise the kernel's buffer can grow to hold a third of the data.
        using var nonReader = server.Connect(receiveBufferBytes: 64 * 1024);
        var frame = TestClient.Frame(ApiKey.Heartbeat, 0, 1, new byte[10_000]);
        var sender = Task.Run(() =>
        {
            for (var i = 0; i < Requests; i++)
            {
                nonReader.Send(frame);
            }
        });

        // Serve another client until the one that does not read makes no more progress.
        using var other = server.Connect();
        for (int unchanged = 0, before = 0; unchanged < 300 && !sender.IsCompleted; unchanged++)
        {
            other.Send(TestClient.Frame(ApiKey.Metadata, 0, 1, [1]));
            Assert.NotNull(other.Receive());
            var now = Volatile.Read(ref started);
            unchanged = now == before ? unchanged : 0;
            before = now;
        }

        // The upper bound covers the socket buffers and the limit. Without backpressure, 200 MB would be buffered.
        Assert.InRange(Volatile.Read(ref started), 1, 400);
        for (var i = 0; i < Requests; i++)
        {
            Assert.Equal(100_004, nonReader.Receive()!.Length);
        }

        await sender;
        Assert.Equal(Requests, started);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Parked_requests_are_limited_per_connection(TransportKind kind)
    {
        var parked = new List<Request>();
        var handler = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            request.MarkApplied();
            lock (parked)
            {
                parked.Add(request);
            }
        });
        var limits = new NetworkLimits { MaxRequestsPerConnection = 10 };
        await using var server = new TestServer(kind, TestServer.Table(handler, new EchoHandler(ApiKey.Metadata)), limits);
        using var client = server.Connect();
        for (var i = 0; i < 25; i++)
        {
            client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, i, []));
        }

        for (var completed = 0; completed < 25; )
        {
            await TestServer.Until(() => Count(parked) == Math.Min(10, 25 - completed));
            await DrainLoops(server);
            Assert.Equal(Math.Min(10, 25 - completed), Count(parked));
            foreach (var request in Take(parked))
            {
                request.Complete();
                Assert.Equal(completed++, TestClient.GetCorrelationId(client.Receive()));
            }
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Unapplied_requests_are_limited_across_connections(TransportKind kind)
    {
        var started = new List<Request>();
        var handler = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            lock (started)
            {
                started.Add(request);
            }
        });
        var limits = new NetworkLimits { MaxQueuedRequests = 3 };
        await using var server = new TestServer(kind, TestServer.Table(handler), limits);
        var clients = Enumerable.Range(0, 8).Select(_ => server.Connect()).ToList();
        foreach (var client in clients)
        {
            client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, [1]));
        }

        for (var remaining = 8; remaining > 0; )
        {
            await TestServer.Until(() => Count(started) >= Math.Min(3, remaining));
            await DrainLoops(server);

            // Two loops may both take the last free slot.
            Assert.InRange(Count(started), Math.Min(3, remaining), 4);
            foreach (var request in Take(started))
            {
                request.Complete();
                remaining--;
            }
        }

        foreach (var client in clients)
        {
            Assert.NotNull(client.Receive());
            client.Dispose();
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public async Task Request_bytes_are_limited_and_every_frame_still_completes(TransportKind kind)
    {
        const int FrameBytes = 1_000_000;
        long peakBytes = 0;
        TestServer? running = null;
        BackgroundPool? pool = null;
        var handler = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            peakBytes = Math.Max(peakBytes, running!.Server.RequestBytesHeld);
            pool!.Post(new ActionTask(request.Complete));
        });
        var limits = new NetworkLimits { MaxQueuedRequestBytes = 2_500_000 };
        await using var server = new TestServer(kind, TestServer.Table(handler), limits);
        running = server;
        pool = server.Background;
        await Task.WhenAll(
            Enumerable
                .Range(0, 12)
                .Select(number =>
                    Task.Run(() =>
                    {
                        using var client = server.Connect();
                        var frame = TestClient.Frame(ApiKey.Heartbeat, 0, number, new byte[FrameBytes]);
                        for (var i = 0; i < 8; i++)
                        {
                            client.Send(frame);
                        }

                        for (var i = 0; i < 8; i++)
                        {
                            Assert.Equal(number, TestClient.GetCorrelationId(client.Receive()));
                        }
                    })
                )
        );

        // Only the privileged frame and bytes that were already read may exceed the limit.
        Assert.InRange(Volatile.Read(ref peakBytes), FrameBytes, limits.MaxQueuedRequestBytes + (13 * 262_144) + (4 * FrameBytes));
        await TestServer.Until(() => server.Server.RequestBytesHeld == 0);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public async Task Stalled_frames_hold_memory_only_for_the_bytes_received(TransportKind kind)
    {
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)));
        var frame = TestClient.Frame(ApiKey.Heartbeat, 0, 1, new byte[90_000_000]);
        var stalled = Enumerable.Range(0, 10).Select(_ => server.Connect()).ToList();
        foreach (var client in stalled)
        {
            client.Send(frame.AsSpan(0, 1000));
        }

        using var good = server.Connect();
        good.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, [1]));
        Assert.NotNull(good.Receive());
        await TestServer.Until(() => server.Server.RequestBytesHeld >= 10 * 1000);
        Assert.InRange(server.Server.RequestBytesHeld, 10_000, 10 * 16 * 1024);
        stalled.ForEach(client => client.Dispose());
        await TestServer.Until(() => server.Server.RequestBytesHeld == 0);
    }

    /// <summary>Waits twice for every loop to drain its queue.</summary>
    private static async Task DrainLoops(TestServer server)
    {
        for (var round = 0; round < 2; round++)
        {
            foreach (var loop in server.Loops)
            {
                var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                loop.Post(new ActionTask(done.SetResult));
                await done.Task;
            }
        }
    }

    private static int Count(List<Request> requests)
    {
        lock (requests)
        {
            return requests.Count;
        }
    }

    private static List<Request> Take(List<Request> requests)
    {
        lock (requests)
        {
            var taken = requests.ToList();
            requests.Clear();
            return taken;
        }
    }
}
