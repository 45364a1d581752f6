using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.ShareState;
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

    private long? _latestOffset,
        _resetTimestampMs;
    private bool _needsPlaceholder;

    private Loop Loop => group.Shard.Loop;

    public void Start()
    {
        FindLatestOffset();
        var term = partition.Replica.Term;
        if (term.FirstEpoch == 0)
        {
            Read(term, summary: null, partition.LeaderEpoch);
            return;
        }

        // Only the summary has the stored leader epoch, and a read replaces that epoch. The first read therefore repeats it, so that a load
        // that is interrupted before it has discarded anything leaves the evidence of a loss to the next load.
        Send(ShareStateRequest.ReadSummary(partition.Key), summary =>
            Read(
                term,
                summary,
                summary.StartOffset >= 0 && summary.LeaderEpoch >= 0 && summary.LeaderEpoch < term.FirstEpoch
                    ? summary.LeaderEpoch
                    : partition.LeaderEpoch
            )
        );
    }

    // The state is known to be valid up to checkedOffset, although an election may be earlier.
    private void Read(LeaderTerm term, ShareStateResult? summary, int epoch, long checkedOffset = -1)
    {
        var isOwnEpoch = epoch == partition.LeaderEpoch;
        var storedEpoch = summary?.LeaderEpoch ?? 0;
        long? validEnd = storedEpoch < term.FirstEpoch ? Math.Max(checkedOffset, FindSuccessorStart(term, storedEpoch)) : null;
        Send(ShareStateRequest.Read(partition.Key, epoch) with { ValidEndOffset = validEnd }, OnRead, isOwnEpoch ? null : OnFenced);

        // Another leader has stored its epoch since the summary, or an initialization has reset the stored epoch but not the fencing.
        void OnFenced() => Send(ShareStateRequest.ReadSummary(partition.Key), current =>
            {
                if (current.LeaderEpoch != 0)
                {
                    Read(term, current, partition.LeaderEpoch);
                    return;
                }

                // If a deposed leader writes before this read, the next summary has that leader's epoch.
                var fence = ShareStateRequest.Read(partition.Key, partition.LeaderEpoch) with { ValidEndOffset = current.StartOffset };
                Send(fence, _ => ReadAfterInitialization());
            });

        // A Kafka coordinator keeps the epoch 0 until a higher epoch reads, so the state may even be this leader's own.
        void ReadAfterInitialization() =>
            Send(ShareStateRequest.ReadSummary(partition.Key), current =>
                Read(term, current.LeaderEpoch == 0 ? current with { LeaderEpoch = partition.LeaderEpoch } : current, partition.LeaderEpoch)
            );

        void OnRead(ShareStateResult state)
        {
            // An earlier leader can have delivered only the records that its successor had. The log may have grown since, so its end
            // does not reveal a loss. An offset that an administrator has set, possibly after the summary, has the epoch 0 and no ranges,
            // and may be later.
            var isFromLeader = (storedEpoch > 0 && summary?.StateEpoch == state.StateEpoch) || state.Ranges.Count > 0;
            var endOffset =
                isFromLeader && storedEpoch < term.FirstEpoch ? FindSuccessorStart(term, storedEpoch) : partition.Replica.View.LogEndOffset;
            _needsPlaceholder = !isFromLeader && partition.LeaderEpoch == 0 && state.StartOffset > 0;
            if (state.Exceeds(endOffset) && isOwnEpoch && endOffset < term.StartOffset)
            {
                // A leader between the stored epoch and this one may have written since the summary, and more of its records are valid.
                Send(ShareStateRequest.ReadSummary(partition.Key), current =>
                {
                    if (current.LeaderEpoch > partition.LeaderEpoch)
                    {
                        partition.Close(new ShareError(ErrorCode.NotLeaderOrFollower));
                    }
                    else if (current.LeaderEpoch > storedEpoch && current.LeaderEpoch < term.FirstEpoch)
                    {
                        Read(term, current, epoch);
                    }
                    else
                    {
                        ReportAndTruncate(state, endOffset);
                    }
                });
            }
            else if (state.Exceeds(endOffset))
            {
                ReportAndTruncate(state, endOffset);
            }
            else if (!isOwnEpoch)
            {
                Read(term, summary, partition.LeaderEpoch, state.StartOffset);
            }
            else if (state.Exceeds(validEnd))
            {
                // Only a new summary shows whether an administrator or a deposed leader has changed the state.
                Send(ShareStateRequest.ReadSummary(partition.Key), current =>
                    Read(term, current, epoch, current.LeaderEpoch == 0 ? current.StartOffset : -1)
                );
            }
            else
            {
                SelectStart(state);
            }
        }
    }

    /// <summary>Returns the log end offset at the first known election after a leader epoch.</summary>
    private long FindSuccessorStart(LeaderTerm term, int epoch)
    {
        // A reassignment starts the next epoch without an election, and Kafka and earlier versions keep storing the previous epoch then.
        // Only a gap proves a restart or another leader. An unclean election leaves a gap too, for the epoch without a leader, unless it
        // is automatic. If it can be, every epoch counts as an election, because a repeated delivery is better than a skipped record.
        var maxStep = group.Shard.Dependencies.AllowsUncleanElection(partition.Replica.Partition.Topic) ? 0 : 1;
        foreach (var entry in partition.Replica.View.Epochs.Entries)
        {
            if (entry.Epoch > epoch + maxStep)
            {
                return Math.Min(entry.StartOffset, term.StartOffset);
            }

            epoch = Math.Max(epoch, entry.Epoch);
        }

        return term.StartOffset;
    }

    private void ReportAndTruncate(ShareStateResult state, long endOffset)
    {
        // Clients repeat a failed load immediately, and each attempt would log the warning.
        if (!VerifySession())
        {
            return;
        }

        group.Shard.Dependencies.Report(
            $"share group '{group.Id}' has state for {partition.Replica.Partition} beyond offset {endOffset}, where the log ended. "
                + "The log has lost records, or the start offset was set too high. The group receives the records from that offset on."
        );
        Truncate(state, endOffset);
    }

    // A write can neither lower the start offset nor remove a range, so the state is initialized again.
    private void Truncate(ShareStateResult state, long endOffset)
    {
        List<StoredRange> ranges =
        [
            .. state
                .Ranges.Where(range => range.FirstOffset < endOffset)
                .Select(range => range with { LastOffset = Math.Min(range.LastOffset, endOffset - 1) }),
        ];

        // The read stores this leader's epoch, which the initialization has reset. Ranges must not be stored without it.
        Initialize(state.StateEpoch, Math.Min(state.StartOffset, endOffset), () =>
            Send(ShareStateRequest.Read(partition.Key, partition.LeaderEpoch) with { ValidEndOffset = endOffset }, OnRead)
        );

        // Until that read, a deposed leader may still have written.
        void OnRead(ShareStateResult current)
        {
            var kept = state with
            {
                StartOffset = current.StartOffset,
                DeliveryCompleteCount = 0,
                Ranges = StoredRanges.Merge(ranges, current.Ranges, current.StartOffset),
            };
            if (current.Exceeds(endOffset))
            {
                Truncate(kept, endOffset);
                return;
            }

            var write = new ShareStateRequest(ApiKey.WriteShareGroupState, partition.Key)
            {
                StateEpoch = kept.StateEpoch,
                LeaderEpoch = partition.LeaderEpoch,
                StartOffset = kept.StartOffset,
                DeliveryCompleteCount = kept.DeliveryCompleteCount,
                Ranges = kept.Ranges,
            };
            Send(write, _ => SelectStart(kept));
        }
    }

    // An initialization has no leader epoch, so a blind retry by a deposed leader would erase the progress under its successor.
    private void Initialize(int stateEpoch, long startOffset, Action next)
    {
        if (!VerifySession())
        {
            return;
        }

        var request = ShareStateRequest.Initialize(partition.Key, stateEpoch, startOffset) with { IsAbandoned = static () => true };
        Send(request, _ => next(), retry: () => Send(ShareStateRequest.ReadSummary(partition.Key), summary =>
                {
                    if (summary.LeaderEpoch > partition.LeaderEpoch)
                    {
                        partition.Close(new ShareError(ErrorCode.NotLeaderOrFollower));
                    }
                    else
                    {
                        Initialize(stateEpoch, startOffset, next);
                    }
                }));
    }

    /// <summary>Closes the partition and returns false if the broker may have been fenced.</summary>
    private bool VerifySession()
    {
        var isValid = group.Shard.Dependencies.HasValidSession();
        if (!isValid)
        {
            partition.Close(new ShareError(ErrorCode.NotLeaderOrFollower));
        }

        return isValid;
    }

    private void SelectStart(ShareStateResult state)
    {
        var settings = group.Settings;
        state = state with { Ranges = [.. state.Ranges.Where(range => !range.IsPlaceholder)] };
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
            // A retry finds the result of a search in tiered storage only under the same timestamp.
            var timestampMs = _resetTimestampMs ??= Math.Max(0, Loop.NowWallMs - settings.OffsetResetDurationMs);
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
        var read = PartitionReader.FindByTimestamp(partition.Replica, timestampMs, out var view, out var found);
        if (read.Status == ReadStatus.Completed)
        {
            var offset = Math.Min(found?.Offset ?? long.MaxValue, view.HighWatermark);
            Post(() => partition.OnLoaded(state, offset, mustStoreStart: true));
        }
        else if (read.Cause is MalformedException)
        {
            Post(() => partition.Close(new ShareError(ErrorCode.CorruptMessage)));
        }
        else
        {
            Post(() => RetryLater(() => SelectStart(state)));
        }
    }

    private void Send(ShareStateRequest request, Action<ShareStateResult> next, Action? onFenced = null, Action? retry = null) =>
        group.Shard.Dependencies.SendState(request, result => Post(() =>
            {
                if (result.IsUnavailable)
                {
                    RetryLater(retry ?? (() => Send(request, next, onFenced)));
                }
                else if (result.Error == ErrorCode.FencedLeaderEpoch && onFenced is not null)
                {
                    onFenced();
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
