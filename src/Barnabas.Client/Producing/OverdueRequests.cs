using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Producing;

/// <summary>
/// Keeps a producer from waiting out the request timeout at a broker that hangs: refreshes the metadata while a Produce request is overdue,
/// and gives the request up once its partition has another leader. Owned by the client's loop.
/// </summary>
internal sealed class OverdueRequests
{
    private readonly Sender _sender;
    private readonly IEnumerable<LeaderQueue> _leaders;
    private readonly LoopTimer _check;

    public OverdueRequests(Sender sender, IEnumerable<LeaderQueue> leaders)
    {
        (_sender, _leaders) = (sender, leaders);
        _check = new LoopTimer(sender.Core.Loop, Check);
    }

    /// <summary>A request is in flight.</summary>
    public void Watch()
    {
        if (!_check.IsSet)
        {
            _check.Set(Math.Max(_sender.Core.Settings.OverdueMs / 2, 1));
        }
    }

    /// <summary>Closes the overdue connections to former leaders, so that their batches return and go to the new ones.</summary>
    public void AbandonFormerLeaders()
    {
        var metadata = _sender.Core.Metadata;
        foreach (var leader in _leaders.Where(IsOverdue).ToArray())
        {
            var address = leader.Endpoint.Address;
            var hasMoved = leader.Out.SelectMany(call => call.Batches)
                .Any(sent => metadata.LeaderOf(sent.Queue.Topic, sent.Queue.Index) is { } current && current != address);

            // Without idempotence a retry may duplicate records, so a broker that is still in the cluster gets its full time.
            if (hasMoved && (_sender.Settings.IsIdempotent || !metadata.View.Brokers.Values.Contains(address)))
            {
                leader.Out[0].Connection.Close(
                    new CallFault(ErrorCode.RequestTimedOut, "no response to Produce, and another broker has become the leader"));
            }
        }
    }

    private static bool IsOverdue(LeaderQueue leader) => leader.Out is [{ Connection.IsOverdue: true }, ..];

    private void Check()
    {
        if (_sender.Core.End is not null || _leaders.All(leader => leader.Out.Count == 0))
        {
            return;
        }

        Watch();
        if (_leaders.Any(IsOverdue))
        {
            _sender.Core.Metadata.Refresh();
        }
    }
}
