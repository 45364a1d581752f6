using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Client.Connections;

/// <summary>The purpose of a connection. Responses arrive in order, so requests that a broker parks need separate connections.</summary>
internal enum ConnectionUse
{
    Shared,

    /// <summary>Group membership, so that heartbeats do not wait for fetches.</summary>
    Group,

    /// <summary>Fetches, which the broker parks until records are available.</summary>
    Fetch,
}

/// <summary>The connection to one broker for one purpose, and its reconnect backoff. Owned by the client's loop.</summary>
internal sealed class Endpoint(BrokerAddress address, Loop loop, ConnectionSettings settings, OverdueWatch watch)
{
    private int _turn;
    private bool _isShut, _isLoginMissed;

    public BrokerAddress Address => address;

    /// <summary>The open connection, or null.</summary>
    public Connection? Connection { get; private set; }

    /// <summary>The number of consecutive connections that closed unexpectedly.</summary>
    public int Faults { get; private set; }

    /// <summary>The earliest time for a new connection, in monotonic microseconds.</summary>
    public long RestsUntilUs { get; private set; }

    public bool IsResting => Connection is null && RestsUntilUs > loop.NowUs;

    /// <summary>Returns the connection. Opens a new one if there is none, or if its SASL session is about to expire.</summary>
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

    /// <summary>Closes the connection if it has exceeded the idle timeout.</summary>
    public void CloseIdle()
    {
        if (Connection is { Outstanding: 0 } connection && loop.NowUs - connection.LastUsedUs >= settings.IdleMsMax * 1000L)
        {
            Connection = null;
            connection.Close(new CallFault(ErrorCode.NetworkException, "the connection was idle") { IsPlanned = true });
        }
    }

    /// <summary>Closes the connection permanently.</summary>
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

        // A connection that worked resets the backoff, and the next one tries another address. A close at the first request suggests
        // missing SASL. The next connection probes for that and yields a better message, so this one does not warn.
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
