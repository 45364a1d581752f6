using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Simulation.Checkers;

/// <summary>
/// A second instance of a coordinator that replays the live coordinator's log. Owned by the simulator's thread, for one run of the node.
/// </summary>
internal abstract class CoordinatorShadow
{
    /// <summary>Replays new records and, if there were any, compares the result with the live coordinator.</summary>
    public abstract void Verify();
}

/// <summary>
/// A second instance of a coordinator that replays the live coordinator's log. Owned by the simulator's thread, for one run of the node.
/// </summary>
/// <param name="replica">The replica that hosts the live coordinator.</param>
/// <param name="history">The model of the replica's log.</param>
/// <param name="create">Creates a coordinator that receives no requests.</param>
/// <param name="codec">Decodes the coordinator's records.</param>
/// <param name="format">Formats a coordinator's replicated state as text.</param>
internal sealed class CoordinatorShadow<TStateMachine, TRecord>(
    Replica replica,
    PartitionHistory history,
    Func<TStateMachine> create,
    RecordCodec<TRecord> codec,
    Func<TStateMachine, string> format
) : CoordinatorShadow
    where TStateMachine : class, IStateMachine<TRecord>
    where TRecord : class
{
    private readonly PartitionReplay<TRecord> _replay = new(replica, codec, 1 << 20);
    private int _epoch = -1;
    private long _next;

    /// <summary>The state that results from replaying the whole log.</summary>
    public TStateMachine Replayed { get; private set; } = create();

    /// <summary>Called when the replay restarts, with the offset up to which the earlier records still exist.</summary>
    public Action<long>? Restarted { get; init; }

    /// <summary>Called for each replayed record.</summary>
    public Action<TRecord, long>? RecordReplayed { get; init; }

    /// <summary>Called with the log's high watermark.</summary>
    public Action<long>? Committed { get; init; }

    /// <inheritdoc/>
    public override void Verify()
    {
        var view = replica.View;
        if (replica.Failure is not null || view.IsClosed)
        {
            return;
        }

        if (_epoch != replica.State.LeaderEpoch || view.LogEndOffset < _next)
        {
            // The log can be truncated and rewritten within one turn, and end up with the same length.
            Restart(_epoch < 0 ? view.LogEndOffset : Math.Min(view.LogEndOffset, history.SafeEnd));
            _epoch = replica.State.LeaderEpoch;
        }

        if (
            ReplayNewRecords()
            && replica.Extensions.Find<PartitionStateMachine<TStateMachine, TRecord>>() is { Host.State: StateMachineStatus.Active } live
        )
        {
            Compare(live.Host.StateMachine);
        }

        Committed?.Invoke(view.HighWatermark);
    }

    /// <summary>Replays the whole log again and compares the result.</summary>
    public void CompareFromStart()
    {
        if (replica is { Failure: null, View.IsClosed: false })
        {
            Restart(replica.View.LogEndOffset);
            Verify();
        }
    }

    private void Restart(long end)
    {
        Replayed = create();
        _next = replica.View.LogStartOffset;
        Restarted?.Invoke(end);
    }

    private bool ReplayNewRecords()
    {
        var isNew = false;
        while (_next < replica.View.LogEndOffset)
        {
            var chunk = _replay.Read(_next);
            foreach (var (record, offset) in chunk.Records)
            {
                Replayed.Replay(record, offset);
                RecordReplayed?.Invoke(record, offset);
            }

            Check.That(chunk.NextOffset > _next);
            _next = chunk.NextOffset;
            isNew = true;
        }

        return isNew;
    }

    private void Compare(TStateMachine live)
    {
        var (actual, replayed) = (format(live), format(Replayed));
        Invariant.CoordinatorMatchesLog.Require(
            actual == replayed,
            $"{replica.Partition}: the coordinator's state is\n{actual}\nbut replaying its log gives\n{replayed}"
        );
    }
}
