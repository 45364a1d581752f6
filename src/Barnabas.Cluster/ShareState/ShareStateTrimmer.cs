using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.ShareState;

/// <summary>
/// Frees the disk space of a partition of <c>__share_group_state</c>, which has neither retention nor compaction. It writes old snapshots
/// again, deletes the state of deleted topics, and advances the log start offset to the oldest current snapshot. It has no timer while the
/// partition has no records. Owned by the partition's shard.
/// </summary>
public sealed class ShareStateTrimmer
{
    private const int RetryMs = 500;

    private readonly Replica _replica;
    private readonly StateMachineHost<ShareCoordinator, ShareStateRecord> _host;
    private readonly LoopTimer _timer;

    // The new log start offset, and the end of the records that make the log before it unnecessary.
    private (long StartOffset, long EndOffset)? _deletion;
    private long _refreshedEndOffset = -1;

    /// <summary>Creates an idle trimmer for a replica and its coordinator.</summary>
    public ShareStateTrimmer(Replica replica, StateMachineHost<ShareCoordinator, ShareStateRecord> host)
    {
        _replica = replica;
        _host = host;
        _timer = new LoopTimer(replica.Shard.Loop, Run);
    }

    private ShareCoordinator Coordinator => _host.StateMachine;

    internal void OnRecord()
    {
        if (!_timer.IsSet)
        {
            _timer.Set(Coordinator.Config.PruneIntervalMs);
        }
    }

    internal void Stop()
    {
        _timer.Cancel();
        _deletion = null;
        _refreshedEndOffset = -1;
    }

    private void Run()
    {
        if (_host.State == StateMachineStatus.Active)
        {
            _deletion ??= Plan();
            DeleteIfSafe();
        }

        if (_deletion is not null || Coordinator.Keys.Count > 0)
        {
            _timer.Set(_deletion is null ? Coordinator.Config.PruneIntervalMs : RetryMs);
        }
    }

    private (long, long)? Plan()
    {
        // If the log ends with the previous round of snapshots, another round frees nothing.
        var nowMs = Coordinator.Loop.NowWallMs;
        var isIdle = _refreshedEndOffset == _replica.Log.LogEndOffset;
        var areAllRefreshed = true;
        foreach (var key in Coordinator.Keys.ToArray())
        {
            var state = Coordinator.Find(key)!;
            if (!Coordinator.IsInMetadata(key))
            {
                _host.Submit(new AppendOperation(new ShareStateRecord(key, null)), nowMs);
            }
            else if (!isIdle && Math.Abs(nowMs - state.WrittenMs) >= Coordinator.Config.ColdSnapshotIntervalMs)
            {
                var snapshot = state with { SnapshotEpoch = state.SnapshotEpoch + 1, WrittenMs = nowMs };
                _host.Submit(new AppendOperation(new ShareStateRecord(key, snapshot)), nowMs);
            }
            else
            {
                areAllRefreshed = isIdle;
            }
        }

        var endOffset = _replica.Log.LogEndOffset;
        var startOffset = Coordinator.GetFirstNeededOffset(endOffset);
        _refreshedEndOffset = areAllRefreshed ? endOffset : -1;
        return startOffset > _replica.View.LogStartOffset ? (startOffset, endOffset) : null;
    }

    // The newer snapshots must be both committed and flushed, or a power failure could lose them after the older ones are deleted.
    private void DeleteIfSafe()
    {
        if (_deletion is not var (startOffset, endOffset) || _replica.View.HighWatermark < endOffset)
        {
            return;
        }

        if (_replica.Log.RecoveryPoint < endOffset)
        {
            _replica.Flushes.FlushSoon();
        }
        else if (_replica.DeleteRecords(startOffset).Error != ErrorCode.NotLeaderOrFollower)
        {
            _deletion = null;
        }
    }

    /// <summary>Appends one record. Owned by the coordinator's loop.</summary>
    private sealed class AppendOperation(ShareStateRecord record)
        : InternalCoordinatorOperation<ShareCoordinator, ShareStateRecord, ShareCoordinatorConfig>
    {
        public override void Decide(ShareCoordinator stateMachine, Decision<ShareStateRecord> decision, long nowMs) => decision.Add(record);
    }
}
