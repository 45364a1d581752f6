using Barnabas.Base.Loops;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Network;

/// <summary>
/// Enforces <c>max.connection.creation.rate</c> per listener and per broker. A listener over its rate pauses, and new connections wait in
/// its backlog. Owned by the network's first loop, which accepts for all listeners; any thread may call <see cref="IsThrottled"/>.
/// </summary>
internal sealed class ConnectionRateLimiter
{
    // The longest pause after one connection. A rate of 0 therefore means one connection per second, as in Kafka.
    private const long MaxPauseUs = 1_000_000;

    private readonly NetworkServer _server;
    private readonly Loop _loop;
    private readonly ActionTimer _resumeTimer;
    private long _throttledUntilUs = RateLimiter.InitialState;

    public ConnectionRateLimiter(NetworkServer server, Loop loop)
    {
        _server = server;
        _loop = loop;
        _resumeTimer = new ActionTimer(Resume);
    }

    /// <summary>Records a new connection and pauses the listener if it exceeds a rate.</summary>
    public void RecordConnection(Listener listener)
    {
        var limits = _server.Limits;
        listener.ThrottledUntilUs = CreateLimiter(listener.Limits.MaxConnectionRate).Charge(listener.ThrottledUntilUs, 1, _loop.NowUs);
        if (!_server.IsProtected(listener))
        {
            Volatile.Write(ref _throttledUntilUs, CreateLimiter(limits.MaxConnectionRate).Charge(_throttledUntilUs, 1, _loop.NowUs));
        }

        if (IsThrottled(listener))
        {
            _server.UpdateAccepting();
            ScheduleResume();
        }

        RateLimiter CreateLimiter(int perSecond) =>
            new(perSecond == int.MaxValue ? double.PositiveInfinity : perSecond, limits.MaxConnectionBurstUs, MaxPauseUs);
    }

    /// <summary>Returns whether the listener must not accept connections now.</summary>
    public bool IsThrottled(Listener listener) => GetWaitUs(listener) > 0;

    private long GetWaitUs(Listener listener) =>
        Math.Max(
            RateLimiter.GetWaitUs(listener.ThrottledUntilUs, _loop.NowUs),
            _server.IsProtected(listener) ? 0 : RateLimiter.GetWaitUs(Volatile.Read(ref _throttledUntilUs), _loop.NowUs)
        );

    private void Resume()
    {
        _server.UpdateAccepting();
        ScheduleResume();
    }

    private void ScheduleResume()
    {
        var waitUs = _server.Listeners.Select(GetWaitUs).Where(wait => wait > 0).DefaultIfEmpty().Min();
        if (waitUs > 0)
        {
            _loop.Timers.Set(_resumeTimer, _loop.NowUs + waitUs);
        }
    }
}
