using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Client.Connections;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Handlers;

/// <summary>Runs the production client on the simulator's clock, loops and network. Owned by the simulator's thread.</summary>
internal sealed class SimClientPlatform(SimClock clock, SimEvents events, SimLoops loops, SimTransport wire, Randomness random)
    : ClientPlatform
{
    private readonly List<SimClientLink> _links = [];
    private readonly HashSet<string> _isolated = [];

    public override long WallMs => clock.WallMs;

    public override long MonotonicUs => clock.MonotonicUs;

    public override TimeProvider Time { get; } = new SimTime(clock, events);

    public override Random Random { get; } = new(random.Next(int.MaxValue));

    protected override long TickCountMs => clock.MonotonicUs / 1000;

    public override Guid CreateGuid() => new([.. Enumerable.Range(0, 16).Select(_ => (byte)random.Next(256))]);

    public override (Loop Loop, Action Stop) StartLoop(string name) => (new Loop(name, loops.CreateHost(0), clock), () => { });

    public override void Connect(Connection connection, string clientId) =>
        _links.Add(new SimClientLink(connection, wire, () => _isolated.Contains(clientId)));

    /// <summary>Discards all later requests of the clients with this ID, as if their process had ended.</summary>
    public void Isolate(string clientId) => _isolated.Add(clientId);

    /// <summary>Does the work of the connections' writer threads.</summary>
    public void Flush()
    {
        for (var i = 0; i < _links.Count; i++)
        {
            _links[i].Flush();
        }

        _links.RemoveAll(link => link.IsClosed);
    }

    private sealed class SimTime(SimClock clock, SimEvents events) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(clock.WallMs);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new SimTimer(events, () => callback(state));
            timer.Change(dueTime, period);
            return timer;
        }
    }

    private sealed class SimTimer(SimEvents events, Action fire) : ITimer
    {
        private int _version;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            Assert.Equal(Timeout.InfiniteTimeSpan, period);
            var version = ++_version;
            if (dueTime != Timeout.InfiniteTimeSpan)
            {
                events.After((long)dueTime.TotalMicroseconds, () =>
                {
                    if (version == _version)
                    {
                        fire();
                    }
                });
            }

            return true;
        }

        public void Dispose() => _version++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
