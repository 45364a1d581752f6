using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Lookups;
using Barnabas.Messages;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>
/// Reads the stored state of a share partition, discards the state of records that the log has lost, and applies
/// <c>share.auto.offset.reset</c> if there is no start offset. While the group has sessions, it retries if the coordinator is unavailable,
/// because clients treat that error in a fetch as fatal. Owned by its shard's loop.
/// </summary>
internal sealed class SharePartitionLoader(SharePartition partition, LocalShareGroup group)
{
    private const int RetryMs = 100;

    private long? _latestOffset;
    private bool _needsPlaceholder;

    private Loop Loop => group.Shard.Loop;

    public void Start()
    {
        FindLatestOffset();
        var term = partition.Replica.Term;
        if (term.FirstEpoch == 0)
        {
            Read(term, storedEpoch: 0);
            return;
        }

        // Only the summary has the stored leader epoch, and a read replaces that epoch.
        Send(ShareStateRequest.ReadSummary(partition.Key), summary => Read(term, summary.LeaderEpoch));
    }

    private void Read(LeaderTerm term, int storedEpoch) =>
        Send(ShareStateRequest.Read(partition.Key, partition.LeaderEpoch), state =>
        {
            // An earlier leader can have delivered only the records that its successor had. The log may have grown since, so its end
            // does not reveal a loss. An offset that an administrator has set has the epoch 0 and no ranges, and may be later.
            var isFromLeader = storedEpoch > 0 || state.Ranges.Count > 0;
            var endOffset = isFromLeader && storedEpoch < term.FirstEpoch
                ? FindSuccessorStart(term, storedEpoch)
                : partition.Replica.View.LogEndOffset;
            _needsPlaceholder = !isFromLeader && partition.LeaderEpoch == 0 && state.StartOffset > 0;
            state = state with { Ranges = [.. state.Ranges.Where(range => !range.IsPlaceholder)] };
            if (state.StartOffset > endOffset || state.Ranges.Any(range => range.LastOffset >= endOffset))
            {
                Truncate(state, endOffset);
            }
            else
            {
                SelectStart(state);
            }
        });

    /// <summary>Returns the log end offset at the first known election after a leader epoch.</summary>
    private long FindSuccessorStart(LeaderTerm term, int epoch)
    {
        // A reassignment starts the next epoch without an election, and Kafka and earlier versions keep storing the previous epoch then.
        // Only a gap proves a restart or another leader.
        foreach (var entry in partition.Replica.View.Epochs.Entries)
        {
            if (entry.Epoch > epoch + 1)
            {
                return Math.Min(entry.StartOffset, term.StartOffset);
            }

            epoch = Math.Max(epoch, entry.Epoch);
        }

        return term.StartOffset;
    }

    // A write can neither lower the start offset nor remove a range, so the state is initialized again.
    private void Truncate(ShareStateResult state, long endOffset)
    {
        var kept = state with
        {
            StartOffset = Math.Min(state.StartOffset, endOffset),
            DeliveryCompleteCount = 0,
            Ranges = [.. state.Ranges.Where(range => range.FirstOffset < endOffset)
                .Select(range => range with { LastOffset = Math.Min(range.LastOffset, endOffset - 1) })],
        };
        var write = new ShareStateRequest(ApiKey.WriteShareGroupState, partition.Key)
        {
            StateEpoch = kept.StateEpoch,
            LeaderEpoch = partition.LeaderEpoch,
            StartOffset = kept.StartOffset,
            DeliveryCompleteCount = kept.DeliveryCompleteCount,
            Ranges = kept.Ranges,
        };
        group.Shard.Dependencies.Report(
            $"share group '{group.Id}' has state for {partition.Replica.Partition} beyond offset {endOffset}, where the log ended. The log "
            + "has lost records, or the start offset was set too high. The group receives the records from that offset on.");

        // The read stores this leader's epoch again, which the initialization has reset. Ranges must not be stored without it.
        Send(ShareStateRequest.Initialize(partition.Key, kept.StateEpoch, kept.StartOffset), _ =>
            Send(ShareStateRequest.Read(partition.Key, partition.LeaderEpoch), _ => Send(write, _ => SelectStart(kept))));
    }

    private void SelectStart(ShareStateResult state)
    {
        var settings = group.Settings;
        if (state.StartOffset >= 0 || settings.OffsetReset == ShareOffsetReset.Earliest)
        {
            var startOffset = state.StartOffset >= 0 ? state.StartOffset : partition.Replica.View.LogStartOffset;
            partition.OnLoaded(state, startOffset, mustStoreStart: _needsPlaceholder);
        }
        else if (FindLatestOffset() is not { } latestOffset)
        {
            RetryLater(() => SelectStart(state));
        }
        else if (settings.OffsetReset == ShareOffsetReset.Latest)
        {
            partition.OnLoaded(state, latestOffset, mustStoreStart: true);
        }
        else
        {
            var timestampMs = Math.Max(0, Loop.NowWallMs - settings.OffsetResetDurationMs);
            group.Shard.Dependencies.RunInBackground(new ActionTask(() => FindByTimestamp(state, timestampMs)));
        }
    }

    /// <summary>Returns the high watermark at the first fetch, or null while a new leader's high watermark may be too low.</summary>
    private long? FindLatestOffset()
    {
        var view = partition.Replica.View;
        return _latestOffset ??= view.HasHighWatermarkInEpoch(partition.LeaderEpoch) ? view.HighWatermark : null;
    }

    // Runs in the background.
    private void FindByTimestamp(ShareStateResult state, long timestampMs)
    {
        var replica = partition.Replica;
        try
        {
            var view = replica.View;
            var offset = Math.Min(LogLookup.ByTimestamp(view, timestampMs)?.Offset ?? long.MaxValue, view.HighWatermark);
            if (replica.View.ContainsAllSegments(view))
            {
                Post(() => partition.OnLoaded(state, offset, mustStoreStart: true));
                return;
            }
        }
        catch (MalformedException)
        {
            Post(() => partition.Close(new ShareError(ErrorCode.CorruptMessage)));
            return;
        }
        catch (IOException e)
        {
            replica.ReadFailed(e);
        }

        Post(() => RetryLater(() => SelectStart(state)));
    }

    private void Send(ShareStateRequest request, Action<ShareStateResult> next) => group.Shard.Dependencies.SendState(
        request, result => Post(() =>
        {
            if (result.IsUnavailable)
            {
                RetryLater(() => Send(request, next));
            }
            else if (result.Error != ErrorCode.None)
            {
                partition.Close(SharePartition.Translate(result));
            }
            else
            {
                next(result);
            }
        }));

    private void RetryLater(Action step)
    {
        if (group.Sessions.Count == 0)
        {
            partition.Close(new ShareError(ErrorCode.NotLeaderOrFollower));
            return;
        }

        new LoopTimer(Loop, () => RunIfLeading(step)).Set(RetryMs);
    }

    private void Post(Action step) => Loop.Post(new ActionTask(() => RunIfLeading(step)));

    private void RunIfLeading(Action step)
    {
        if (partition.VerifyLeadership())
        {
            step();
        }
    }
}
