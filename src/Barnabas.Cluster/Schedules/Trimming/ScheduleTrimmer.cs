using Barnabas.Base;
using Barnabas.Cluster.Schedules.Loading;
using Barnabas.Log;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules.Trimming;

/// <summary>
/// Frees the disk space of a schedule partition, which has no retention. It copies the few survivors of a log prefix to the end of the log,
/// and advances the log start offset once that is safe. Retention then deletes the segments. Owned by the replica's shard.
/// </summary>
internal sealed class ScheduleTrimmer(ScheduleLeader leader, ScheduleLoader loader, RecordCarrier carrier)
{
    // The original offsets of the records to copy, in descending order.
    private readonly List<long> _survivors = [];
    private long _planAtUs = leader.Loop.DueIn(leader.Dependencies.TrimIntervalMs),
        _plannedEndOffset = -1,
        _plannedExpiredOffset;
    private ScheduleState? _plannedState;
    private Deletion? _deletion;
    private bool _hasCopied;

    /// <summary>Copies the next survivors, or plans the next trimming when it is time. Returns whether a copy has started.</summary>
    public bool TryStart(ScheduleState state)
    {
        // A copy fixes its record's times, which must wait until it is known whether the clock is correct.
        if (leader.Clock.IsInDoubt)
        {
            return false;
        }

        if (leader.Clock.WasCorrected)
        {
            PlanCorrections(state);
        }

        if (_survivors.Count == 0 && _deletion is null && (_hasCopied || leader.Loop.NowUs >= _planAtUs))
        {
            Plan(state);
        }

        var entries = new List<ScheduleEntry>();
        var bytes = 0L;
        for (; _survivors.Count > 0; _survivors.RemoveAt(_survivors.Count - 1))
        {
            if (state.TryFind(_survivors[^1], out var entry))
            {
                bytes += entry.PayloadBytes + TrimPlan.CopyOverheadBytes;
                if (bytes > leader.Progress.MaxBatchBytes && entries.Count > 0)
                {
                    break;
                }

                entries.Add(entry);
            }
        }

        _hasCopied |= entries.Count > 0;
        return entries.Count > 0 && carrier.TryCopy([.. entries], parks: false);
    }

    /// <summary>Advances the log start offset if the records that made the prefix unnecessary can no longer be lost.</summary>
    public void DeleteIfSafe()
    {
        // A replay would fail if the log start passed it.
        var replica = leader.Replica;
        if (_deletion is not { } deletion || loader.IsReplaying || replica.View.HighWatermark < deletion.CommittedOffset)
        {
            return;
        }

        if (replica.Log.RecoveryPoint < deletion.FlushedOffset)
        {
            replica.Flushes.FlushSoon();
        }
        else if (replica.DeleteRecords(deletion.Offset) is (ErrorCode.None, var logStartOffset))
        {
            loader.OnTrimmed(logStartOffset);
            _deletion = null;
        }
    }

    private void Plan(ScheduleState state)
    {
        var view = leader.Replica.View;
        var endOffset = leader.Replica.Log.LogEndOffset;
        var followsCopies = _hasCopied;
        _planAtUs = leader.Loop.DueIn(leader.Dependencies.TrimIntervalMs);
        _hasCopied = false;
        if (NeedsReplay(state, view.LogStartOffset))
        {
            loader.StartReplay();
        }

        var expiredOffset = FindExpiredOffset(view);
        if (endOffset == _plannedEndOffset && expiredOffset == _plannedExpiredOffset && state == _plannedState)
        {
            return;
        }

        var plan = TrimPlan.Create(state, view, expiredOffset);
        _plannedExpiredOffset = expiredOffset;
        _plannedEndOffset = plan.CarryOffset > plan.FreeOffset ? -1 : endOffset;
        _plannedState = state;
        if (plan.FreeOffset > view.LogStartOffset)
        {
            Check.That(state.OpenRelease is null && plan.FreeOffset <= Math.Min(endOffset, state.Transactions.FirstOffset));
            _deletion = new Deletion(plan.FreeOffset, endOffset, state.CarriedEndOffset);
            DeleteIfSafe();
        }

        // Records that could not be copied wait for the next interval.
        if (plan.CarryOffset > plan.FreeOffset && !followsCopies)
        {
            _survivors.AddRange(TrimPlan.ListEntries(state, plan.CarryOffset).Select(entry => entry.OriginalOffset));
            _survivors.Sort(static (left, right) => right.CompareTo(left));
        }
    }

    // The leader does not know its mirrors, and a mirror fails if it misses a record. Recent segments therefore stay.
    private long FindExpiredOffset(LogView view)
    {
        var delayMs = leader.Dependencies.GetTrimDelayMs();
        try
        {
            return view.FindSealedEndOffset(delayMs == 0 ? long.MaxValue : leader.Clock.NowMs - delayMs);
        }
        catch (IOException e)
        {
            leader.Replica.ReadFailed(e, view);
            return 0;
        }
    }

    /// <summary>Lists the records whose stored times may come from a jump that was undone, so that other leaders are not late.</summary>
    private void PlanCorrections(ScheduleState state)
    {
        leader.Clock.WasCorrected = false;
        _survivors.Clear();
        _survivors.AddRange(
            TrimPlan
                .ListEntries(state, long.MaxValue)
                .Where(entry => entry is { AwaitsOutcome: true, IsParked: false } || leader.Clock.GetLeadMs(entry.Location.Offset) > 0)
                .Select(entry => entry.OriginalOffset)
                .OrderDescending()
        );
    }

    /// <summary>
    /// Returns whether an incomplete state knows too little about the start of the log: all that it covers has been deleted, or many
    /// records that are not in memory may have been cancelled.
    /// </summary>
    private bool NeedsReplay(ScheduleState state, long logStartOffset) =>
        state.Waiting.CompleteBelowOffset != long.MaxValue
        && (logStartOffset >= state.Waiting.CompleteBelowOffset || state.CancelCount - loader.CancelCountAtLoad > state.Waiting.Limit / 8);

    /// <summary>A new log start offset, and the offsets that the high watermark and the recovery point must reach first.</summary>
    private readonly record struct Deletion(long Offset, long CommittedOffset, long FlushedOffset);
}
