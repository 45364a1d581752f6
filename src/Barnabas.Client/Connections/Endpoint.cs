using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;

namespace Barnabas.Client.Connections;

/// <summary>
/// The purpose of a connection. A broker responds in request order, so requests that it may park need separate connections.
/// </summary>
internal enum ConnectionUse
{
    Shared,

    /// <summary>Group membership, so that heartbeats do not wait for fetches.</summary>
    Group,

    /// <summary>Fetches, which the broker parks until records are available.</summary>
    Fetch,

    /// <summary>A health check whose request waits on a shared connection, for example after a produce request.</summary>
    Probe,
}

/// <summary>The connection to one broker for one purpose, and its reconnect backoff. Owned by the client's loop.</summary>
internal sealed class Endpoint(BrokerAddress address, Loop loop, ConnectionSettings settings, OverdueWatch watch)
{
    private int _addressIndex;
    private bool _isClosed,
        _probeSasl;

    public BrokerAddress Address => address;

    /// <summary>The open connection, or null.</summary>
    public Connection? Connection { get; private set; }

    /// <summary>The number of consecutive connections that closed unexpectedly.</summary>
    public int ConsecutiveFailures { get; private set; }

    /// <summary>The earliest time for a new connection, in monotonic microseconds.</summary>
    public long BackoffUntilUs { get; private set; }

    public bool IsBackingOff => Connection is null && BackoffUntilUs > loop.NowUs;

    /// <summary>Returns the connection. Opens a new one if there is none, or if its SASL session is about to expire.</summary>
    public Connection Open()
    {
        if (Connection is null || Connection.RenewAtUs <= loop.NowUs)
        {
            ConsecutiveFailures = Connection is { HasResponded: true } ? 0 : ConsecutiveFailures;
            Connection = new Connection(
                address,
                loop,
                settings,
                _addressIndex,
                ConsecutiveFailures,
                _probeSasl,
                Connection,
                OnConnectionClosed
            );
        }

        watch.Watch(Connection);
        return Connection;
    }

    /// <summary>Closes the connection if it has exceeded the idle timeout.</summary>
    public void CloseIdle()
    {
        if (Connection is { Outstanding: 0 } connection && loop.NowUs - connection.LastUsedUs >= settings.MaxIdleMs * 1000L)
        {
            Connection = null;
            connection.Close(new CallFailure(ErrorCode.NetworkException, "the connection was idle") { IsExpected = true });
        }
    }

    /// <summary>Closes the connection permanently.</summary>
    public void Close(CallFailure failure)
    {
        _isClosed = true;
        BackoffUntilUs = long.MaxValue;
        Connection?.Close(failure);
    }

    private void OnConnectionClosed(Connection connection)
    {
        if (ReferenceEquals(Connection, connection))
        {
            Connection = null;
        }

        if (_isClosed || connection.Failure is { IsExpected: true })
        {
            ConsecutiveFailures = connection.HasResponded ? 0 : ConsecutiveFailures;
            return;
        }

        // A connection that received a response resets the backoff. The next connection tries the host's next IP address. A close at the
        // first request suggests that the listener requires SASL; the next connection probes for that and reports a better message, so no
        // warning is logged yet.
        var wasProbingSasl = _probeSasl;
        _probeSasl = connection is { ApiVersions: not null, HasResponded: false };
        ConsecutiveFailures = connection.HasResponded ? 1 : ConsecutiveFailures + 1;
        _addressIndex++;
        var backoff = new RetryBackoff(settings.ReconnectBackoffMs, settings.MaxBackoffMs, MaxExponent: 20);
        BackoffUntilUs = loop.DueIn(backoff.GetDelayMs(ConsecutiveFailures - 1, ClientPlatform.Current.Random));
        if (ConsecutiveFailures is 1 or 10 or 100 && connection.Failure!.Error.IsRetriable() && (wasProbingSasl || !_probeSasl))
        {
            settings.OnWarning($"{address}: {connection.Failure!.Message}");
        }
    }
}
