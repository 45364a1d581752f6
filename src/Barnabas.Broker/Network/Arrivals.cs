using Barnabas.Base.Loops;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Network;

/// <summary>
/// Enforces <c>max.connection.creation.rate</c> per listener and per broker. A listener over its rate pauses, and new connections wait in
/// its backlog. Owned by the network's first loop, which accepts for all listeners; any thread may call <see cref="Rests"/>.
/// </summary>
internal sealed class Arrivals
{
    // The longest pause after one connection. A rate of 0 therefore means one connection per second, as in Kafka.
    private const long OwedUsMax = 1_000_000;

    private readonly NetworkServer _server;
    private readonly Loop _loop;
    private readonly ActionTimer _goOn;
    private long _paidUntilUs = Pace.Fresh;

    public Arrivals(NetworkServer server, Loop loop)
    {
        _server = server;
        _loop = loop;
        _goOn = new ActionTimer(GoOn);
    }

    /// <summary>Records a new connection and pauses the listener if it exceeds a rate.</summary>
    public void Count(Listener listener)
    {
        var limits = _server.Limits;
        listener.PaidUntilUs = PaceOf(listener.Limits.ConnectionsPerSecondMax).Take(listener.PaidUntilUs, 1, _loop.NowUs);
        if (!_server.IsProtected(listener))
        {
            Volatile.Write(ref _paidUntilUs, PaceOf(limits.ConnectionsPerSecondMax).Take(_paidUntilUs, 1, _loop.NowUs));
        }

        if (Rests(listener))
        {
            _server.LetIn();
            Wait();
        }

        Pace PaceOf(int perSecond) => new(perSecond == int.MaxValue ? double.PositiveInfinity : perSecond, limits.ConnectionsAheadUsMax, OwedUsMax);
    }

    /// <summary>Returns whether the listener must not accept connections now.</summary>
    public bool Rests(Listener listener) => WaitUs(listener) > 0;

    private long WaitUs(Listener listener) => Math.Max(
        Pace.WaitUs(listener.PaidUntilUs, _loop.NowUs),
        _server.IsProtected(listener) ? 0 : Pace.WaitUs(Volatile.Read(ref _paidUntilUs), _loop.NowUs));

    private void GoOn()
    {
        _server.LetIn();
        Wait();
    }

    private void Wait()
    {
        var waitUs = _server.Listeners.Select(WaitUs).Where(wait => wait > 0).DefaultIfEmpty().Min();
        if (waitUs > 0)
        {
            _loop.Timers.Set(_goOn, _loop.NowUs + waitUs);
        }
    }
}
