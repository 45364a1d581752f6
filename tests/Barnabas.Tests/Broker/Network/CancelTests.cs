using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Checks that closing a connection cancels its parked requests, and that late completions are harmless.</summary>
public sealed class CancelTests
{
    public static TheoryData<TransportKind> Kinds => Transports.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Parked_requests_are_canceled_once_and_may_complete_late(TransportKind kind)
    {
        var parking = new ParkingHandler();
        await using var server = new TestServer(kind, TestServer.Table(new DelegateHandler(ApiKey.Heartbeat, parking.Park)));
        using (var client = server.Connect())
        {
            for (var i = 0; i < 5; i++)
            {
                client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, i, [1, 2, 3]));
            }

            await TestServer.Until(() => parking.Parked == 5);
        }

        await TestServer.Until(() => parking.Cancelled == 5);
        Assert.Equal(0, server.Server.ConnectionCount);

        // The next client reuses the pooled requests, which must carry no stale state.
        using var next = server.Connect();
        next.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 9, [1]));
        await TestServer.Until(() => parking.Parked == 6);
        parking.CompleteAll();
        Assert.Equal(9, TestClient.GetCorrelationId(next.Receive()));
        Assert.Equal(5, parking.Cancelled);
        await TestServer.Until(() => server.Server.RequestBytesHeld == 0);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public async Task Completing_during_a_disconnect_is_harmless(TransportKind kind)
    {
        BackgroundPool? pool = null;
        var completed = 0;
        var handler = new DelegateHandler(ApiKey.Heartbeat, request => pool!.Post(
                new ActionTask(() =>
                {
                    request.Reply.WriteSpan(request.Body);
                    request.MarkApplied();
                    request.Complete();
                    Interlocked.Increment(ref completed);
                })
            ));
        await using var server = new TestServer(kind, TestServer.Table(handler, new EchoHandler(ApiKey.Metadata)));
        pool = server.Background;
        var random = new Random(1);
        for (var round = 0; round < 300; round++)
        {
            using var client = server.Connect();
            for (var i = random.Next(6); i >= 0; i--)
            {
                client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, i, new byte[random.Next(40_000)]));
            }

            client.Socket.LingerState = new System.Net.Sockets.LingerOption(random.Next(2) == 0, 0);
        }

        await TestServer.Until(() => server.Server.ConnectionCount == 0 && server.Server.RequestBytesHeld == 0);
        using var last = server.Connect();
        last.Send(TestClient.Frame(ApiKey.Metadata, 0, 5, [5]));
        Assert.Equal([0, 0, 0, 5, 5], last.Receive());
        Assert.Empty(server.Faults);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Handler_can_close_the_connection(TransportKind kind)
    {
        BackgroundPool? pool = null;
        var handler = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            if (request.CorrelationId == 1)
            {
                request.CompleteAndClose("asked for");
            }
            else
            {
                pool!.Post(new ActionTask(() => request.CompleteAndClose("asked for")));
            }
        });
        await using var server = new TestServer(kind, TestServer.Table(handler));
        pool = server.Background;
        for (var mode = 1; mode <= 2; mode++)
        {
            using var client = server.Connect();
            client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, mode, []));
            Assert.Null(client.Receive());
        }

        await TestServer.Until(() => server.Server.ConnectionCount == 0);
        Assert.Equal(2, server.Notices.Count(warn => warn.EndsWith("asked for", StringComparison.Ordinal)));
    }

    /// <summary>Parks requests like a long poll. Thread-safe.</summary>
    private sealed class ParkingHandler : ICancelListener
    {
        private readonly HashSet<Request> _parked = [];
        private int _count;
        private int _cancelled;

        public int Parked => Volatile.Read(ref _count);

        public int Cancelled => Volatile.Read(ref _cancelled);

        public void Park(Request request)
        {
            request.MarkApplied();
            Assert.True(request.TryPark(this));
            lock (_parked)
            {
                _parked.Add(request);
                _count++;
            }
        }

        void ICancelListener.OnCanceled(Request request)
        {
            Assert.True(request.IsCancelled);
            lock (_parked)
            {
                Assert.True(_parked.Remove(request));
            }

            request.Complete();
            Interlocked.Increment(ref _cancelled);
        }

        public void CompleteAll()
        {
            lock (_parked)
            {
                foreach (var request in _parked)
                {
                    Assert.True(request.Unpark());
                    request.Complete();
                }

                _parked.Clear();
            }
        }
    }
}
