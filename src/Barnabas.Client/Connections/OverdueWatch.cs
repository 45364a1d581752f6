using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Client.Connections;

/// <summary>
/// Keeps a client from waiting out its request timeout at a broker that hangs. It refreshes the metadata while a response is overdue, and
/// closes the overdue connections to a broker that has left the cluster, so that their requests go to the new leader or coordinator. Owned
/// by the client's loop.
/// </summary>
internal sealed class OverdueWatch
{
    private readonly ClientCore _core;
    private readonly LoopTimer _check;

    // A bootstrap address may be an alias that the cluster never lists, so only connections to listed brokers can be found to have left.
    private readonly HashSet<Connection> _toListedBrokers = [];

    public OverdueWatch(ClientCore core)
    {
        _core = core;
        _check = new LoopTimer(core.Loop, Check);
    }

    /// <summary>A request is about to be sent on this connection.</summary>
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
        _toListedBrokers.RemoveWhere(connection => connection.Fault is not null);
        if (_core.End is not null || _toListedBrokers.All(connection => connection.Outstanding == 0))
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
                connection.Close(new CallFault(ErrorCode.RequestTimedOut, "the broker does not respond, and has left the cluster"));
            }
        }
    }
}
