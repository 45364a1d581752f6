using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>Tests on real threads and sockets that an I/O thread's work continues when it moves to its partner and back.</summary>
public sealed class ConsolidationTests : IDisposable
{
    private readonly EpollIoLoop _partner,
        _guest;
    private readonly Echo _ofPartner,
        _ofGuest;

    public ConsolidationTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux has epoll.");
        _partner = new("partner") { SharesTasks = true };
        _guest = new("guest", tag: 1) { SharesTasks = true, Partner = _partner };
        (_ofPartner, _ofGuest) = (new Echo(_partner), new Echo(_guest));
    }

    public void Dispose() => Array.ForEach<IDisposable>([_ofGuest, _ofPartner, _guest, _partner], each => each.Dispose());

    [Fact]
    public void Partner_serves_the_sockets_tasks_and_timers_until_the_traffic_ends()
    {
        ExchangeUntil(() => _ofGuest.Thread == "partner");
        string? ranOn = null;
        var timer = new LoopTimer(_ofGuest.Loop, () => Volatile.Write(ref ranOn, Thread.CurrentThread.Name));
        ExchangeUntil(() =>
        {
            // No other event may wake the partner meanwhile.
            Volatile.Write(ref ranOn, null);
            _ofGuest.Loop.Post(new ActionTask(() => timer.Set(2)));
            Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref ranOn) is not null, Polling.Limit));
            return ranOn == "partner";
        });

        Polling.Until(() => !_guest.IsConsolidated);
        _ofGuest.Exchange();
        Assert.Equal("guest", _ofGuest.Thread);
    }

    [Fact]
    public void Thread_takes_its_sockets_back_from_a_blocked_partner()
    {
        ExchangeUntil(() => _guest.IsConsolidated);
        using var thaw = new Barrier(2);
        _ofPartner.Loop.Post(new ActionTask(() => Array.ForEach([1, 2], _ => thaw.SignalAndWait())));
        thaw.SignalAndWait(TestContext.Current.CancellationToken);
        var failure = Record.Exception(_ofGuest.Exchange);
        thaw.SignalAndWait(TestContext.Current.CancellationToken);
        Assert.Equal((null, "guest"), (failure, _ofGuest.Thread));
        ExchangeUntil(() => _ofGuest.Thread == "partner");
    }

    [Fact]
    public void Third_thread_leaves_the_tasks_to_the_partner()
    {
        using var third = new EpollIoLoop("third") { SharesTasks = true };
        using var ofThird = new Echo(third);
        using var ran = new SemaphoreSlim(0);
        var observed = new List<(bool IsConsolidated, string? Thread)>();
        ExchangeUntil(() =>
        {
            var task = new ActionTask(() =>
            {
                observed.Add((_guest.IsConsolidated, Thread.CurrentThread.Name));
                ran.Release();
            });
            ofThird.Loop.Post(new ActionTask(() => _ofGuest.Loop.Post(task)));
            Assert.True(ran.Wait(Polling.Limit));
            return observed.Count(each => each.IsConsolidated) == 10;
        });
        Assert.DoesNotContain((true, "third"), observed);
    }

    [Fact]
    public void Connection_that_was_opened_during_a_consolidation_works_after_it()
    {
        ExchangeUntil(() => _guest.IsConsolidated);
        _ofGuest.Reconnect();
        _ofGuest.Exchange();
        Polling.Until(() => !_guest.IsConsolidated);
        _ofGuest.Exchange();
    }

    // The pauses keep the load light.
    private void ExchangeUntil(Func<bool> condition)
    {
        var deadlineMs = Environment.TickCount64 + Polling.Limit.TotalMilliseconds;
        do
        {
            Assert.True(Environment.TickCount64 < deadlineMs);
            for (var i = 0; i < 20; i++)
            {
                Array.ForEach([_ofPartner, _ofGuest, _ofPartner, _ofGuest], echo => echo.Exchange());
                Thread.Sleep(1);
            }
        } while (!condition());
    }

    /// <summary>A started thread with a server that returns each byte, and a client of that server.</summary>
    private sealed class Echo : ITransportAcceptor, IDisposable
    {
        private readonly LoopHost _host;
        private readonly ITransportListener _listener;
        private Socket? _client;
        private volatile string? _thread;

        public Echo(IoLoop thread)
        {
            thread.Start();
            _host = new LoopHost(thread, SystemClock.Instance);
            Loop = new Loop(thread.Name, _host, SystemClock.Instance);
            _listener = new EpollTransport().Listen(new IPEndPoint(IPAddress.Loopback, 0), 16, [Loop], this, paused: false);
            Reconnect();
        }

        public Loop Loop { get; }

        /// <summary>The name of the thread that has returned the last byte.</summary>
        public string? Thread => _thread;

        public void Reconnect()
        {
            _client?.Dispose();
            _client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = 60_000 };
            _client.Connect(_listener.EndPoint);
        }

        public void Exchange() => Assert.Equal((1, 1), (_client!.Send([1]), _client.Receive(new byte[1])));

        public bool Admit(IPEndPoint remote) => true;

        public ITransportEvents OnAccepted(ITransportSocket socket, Loop loop) => new Peer(this, socket);

        public void OnAcceptFailed(string reason) { }

        public void Dispose()
        {
            _client?.Dispose();
            _listener.Close();
            _host.Dispose();
        }

        private sealed class Peer(Echo server, ITransportSocket socket) : ITransportEvents
        {
            public void OnReadable()
            {
                var count = socket.Receive(new byte[1]);
                if (count == 1)
                {
                    server._thread = System.Threading.Thread.CurrentThread.Name;
                    socket.Send([1], more: false);
                }
                else if (count != TransportResult.WouldBlock)
                {
                    OnBroken();
                }
            }

            public void OnWritable() { }

            public void OnBroken() => socket.Close();
        }
    }
}
