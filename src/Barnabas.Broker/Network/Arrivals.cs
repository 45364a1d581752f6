using Barnabas.Base.Loops;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Network;

/// <summary>
/// Holds new connections to the rates of their listener and of the broker: a listener that has taken too many rests, and the others wait in its
/// backlog. Owned by the first loop of the network, which accepts for all listeners; any thread may ask who rests.
/// </summary>
internal sealed class Arrivals
{
    // Nobody is taken in before the one before him is paid for. A rate of 0 is one connection a second, as in Kafka.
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

    /// <summary>A connection has come to a listener.</summary>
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

    /// <summary>True while a listener takes nobody.</summary>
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
