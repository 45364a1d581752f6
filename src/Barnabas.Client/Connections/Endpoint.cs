using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Client.Connections;

/// <summary>What a connection is for: requests that the broker answers late hold up all that stand behind them.</summary>
internal enum ConnectionUse
{
    Shared,

    /// <summary>Membership of a group: heartbeats wait for no fetch.</summary>
    Group,

    /// <summary>Fetches wait at the broker until there is something.</summary>
    Fetch,
}

/// <summary>One broker for one use: its connection, and the rest after a fault. Owned by the client's loop.</summary>
internal sealed class Endpoint(BrokerAddress address, Loop loop, ConnectionSettings settings, OverdueWatch watch)
{
    private int _turn;
    private bool _isShut, _isLoginMissed;

    public BrokerAddress Address => address;

    /// <summary>Null when there is none, or when it is over.</summary>
    public Connection? Connection { get; private set; }

    /// <summary>Connections in a row that ended before their time.</summary>
    public int Faults { get; private set; }

    /// <summary>No new connection before this, monotonic microseconds.</summary>
    public long RestsUntilUs { get; private set; }

    public bool IsResting => Connection is null && RestsUntilUs > loop.NowUs;

    /// <summary>The connection, made if there is none; it has to be over or in use before its broker asks who the client is again.</summary>
    public Connection Open()
    {
        if (Connection is null || Connection.RenewAtUs <= loop.NowUs)
        {
            Faults = Connection is { HasAnswered: true } ? 0 : Faults;
            Connection = new Connection(address, loop, settings, _turn, Faults, _isLoginMissed, Connection, Ended);
        }

        watch.Watch(Connection);
        return Connection;
    }

    /// <summary>Closes a connection that had nothing to do for the time that is allowed.</summary>
    public void CloseIdle()
    {
        if (Connection is { Outstanding: 0 } connection && loop.NowUs - connection.LastUsedUs >= settings.IdleMsMax * 1000L)
        {
            Connection = null;
            connection.Close(new CallFault(ErrorCode.NetworkException, "the connection was idle") { IsPlanned = true });
        }
    }

    /// <summary>Closes the connection, and makes no other.</summary>
    public void Shut(CallFault fault)
    {
        (_isShut, RestsUntilUs) = (true, long.MaxValue);
        Connection?.Close(fault);
    }

    private void Ended(Connection connection)
    {
        if (ReferenceEquals(Connection, connection))
        {
            Connection = null;
        }

        if (_isShut || connection.Fault is { IsPlanned: true })
        {
            Faults = connection.HasAnswered ? 0 : Faults;
            return;
        }

        // One that worked begins anew; one that never did had a bad address perhaps.
        // Whoever is closed at his first request may lack a login: the next connection finds out, and its fault says more.
        var wasLoginMissed = _isLoginMissed;
        _isLoginMissed = connection is { Served: not null, HasAnswered: false };
        Faults = connection.HasAnswered ? 1 : Faults + 1;
        _turn++;
        RestsUntilUs = loop.DueIn(Backoff.Ms(settings.BackoffMs, settings.MaxBackoffMs, Faults));
        if (Faults is 1 or 10 or 100 && connection.Fault!.Error.IsRetriable() && (wasLoginMissed || !_isLoginMissed))
        {
            settings.OnWarning($"{address}: {connection.Fault!.Text}");
        }
    }
}
