using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Client.Connections;

/// <summary>
/// Shortens the wait for a hung broker. While a response is overdue, this class refreshes the metadata. If the broker has left the cluster,
/// the connection is closed, so that requests move to the new leader or coordinator. Owned by the client's loop.
/// </summary>
internal sealed class OverdueWatch
{
    private readonly ClientCore _core;
    private readonly LoopTimer _check;

    // Only connections to brokers in the metadata are watched. A bootstrap address may be an alias that the metadata never lists, so its
    // absence proves nothing.
    private readonly HashSet<Connection> _toListedBrokers = [];

    public OverdueWatch(ClientCore core)
    {
        _core = core;
        _check = new LoopTimer(core.Loop, Check);
    }

    /// <summary>Starts watching a connection on which a request is about to be sent.</summary>
    public void Watch(Connection connection)
    {
        if (!_toListedBrokers.Contains(connection) && IsListed(connection))
        {
            _toListedBrokers.Add(connection);
        }

        if (!_check.IsSet)
        {
            _check.Set(Math.Max(_core.Settings.OverdueMs / 2, 1));
        }
    }

    private bool IsListed(Connection connection) => _core.Metadata.View.Brokers.Values.Contains(connection.Broker);

    private void Check()
    {
        _toListedBrokers.RemoveWhere(connection => connection.Failure is not null);
        if (_core.DisposedFailure is not null || _toListedBrokers.All(connection => connection.Outstanding == 0))
        {
            return;
        }

        _check.Set(Math.Max(_core.Settings.OverdueMs / 2, 1));
        foreach (var connection in _toListedBrokers.Where(connection => connection.IsOverdue).ToArray())
        {
            if (IsListed(connection))
            {
                _core.Metadata.Refresh();
            }
            else
            {
                connection.Close(new CallFailure(ErrorCode.RequestTimedOut, "the broker does not respond, and has left the cluster"));
            }
        }
    }
}
