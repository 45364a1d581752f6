using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Shares.Sessions;
using Barnabas.Cluster.ShareState;
using Barnabas.Log;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>
/// Matches the available offsets of a share partition with the batches in its log. It locks the offsets that have records, and archives
/// those that compaction has removed or that belong to aborted transactions. Owned by its shard's loop.
/// </summary>
internal sealed class RecordAcquirer(SharePartition partition, LocalShareGroup group)
{
    private const int LoadBytes = 16 * ShareBatchReader.WindowBytes;
    private const int LoadRetryMs = 100;

    private long _cachedOffset = -1;
    private bool _isLoading;

    /// <summary>Whether the latest <see cref="Acquire"/> has passed offsets without delivering them, which must be stored.</summary>
    public bool HasSkipped { get; private set; }

    private ReadLimit Limit => group.Settings.IsReadCommitted ? ReadLimit.LastStable : ReadLimit.HighWatermark;

    /// <inheritdoc cref="SharePartition.GetAvailableBytes"/>
    public long GetAvailableBytes(InFlightRecords records)
    {
        var view = partition.Replica.View;
        var limit = Limit;
        if (_isLoading || !group.VerifyBrokerSession())
        {
            return 0;
        }

        return view.LogStartOffset > records.StartOffset ? int.MaxValue
            : records.TryFindAvailable(0, group.Settings.MaxRecordLocks, group.MaxInFlight, out var range)
            && range.FirstOffset < view.GetOffset(limit)
                ? Math.Max(1, view.GetAvailableBytes(range.FirstOffset, limit))
            : 0;
    }

    /// <summary>
    /// Locks available records until <paramref name="dueUs"/>. An error is returned only if nothing was acquired before it.
    /// </summary>
    public Acquisition? Acquire(InFlightRecords records, ShareSession member, long dueUs, ref FetchBudget budget, out ErrorCode error)
    {
        var view = partition.Replica.View;
        var reader = group.Shard.Reader;
        var limit = Limit;
        HasSkipped = view.LogStartOffset > records.StartOffset;
        if (HasSkipped)
        {
            records.MoveStart(view.LogStartOffset);
        }

        Acquisition? acquisition = null;
        reader.Begin(partition.Replica, view, limit, _cachedOffset);
        _cachedOffset = -1;
        try
        {
            error = AcquireBatches(records, (member, dueUs), view.GetOffset(limit), ref budget, ref acquisition);
        }
        catch (IOException e)
        {
            error = PartitionReader.Fail(partition.Replica, view, e).Error;
        }
        catch (MalformedException)
        {
            error = ErrorCode.CorruptMessage;
        }
        finally
        {
            reader.End();
        }

        error = acquisition is null ? error : ErrorCode.None;
        return acquisition;
    }

    private ErrorCode AcquireBatches(
        InFlightRecords records,
        (ShareSession Member, long DueUs) holder,
        long stopOffset,
        ref FetchBudget budget,
        ref Acquisition? acquisition
    )
    {
        var reader = group.Shard.Reader;
        var settings = group.Settings;
        var maxInFlight = group.MaxInFlight;
        var offset = 0L;
        var isNarrowed = false;
        while (
            budget.Records > 0
            && records.TryFindAvailable(offset, settings.MaxRecordLocks, maxInFlight, out var range)
            && range.FirstOffset < stopOffset
        )
        {
            var first = range.FirstOffset;
            var last = Math.Min(range.LastOffset, stopOffset - 1);
            var search = reader.MoveTo(first);
            if (search is BatchSearch.MustWait or BatchSearch.Failed)
            {
                return search == BatchSearch.Failed ? reader.Error : LoadInBackground(first);
            }

            // librdkafka can leave a response that has only markers unacknowledged. Further deliveries would hold back the start offset
            // until the delivery limit, and then turn the markers into dead letters.
            if (
                search == BatchSearch.Missing
                || reader.FirstOffset > first
                || reader.IsAborted
                || (reader.IsMarker && range.DeliveryCount > 0)
            )
            {
                last =
                    search == BatchSearch.Missing
                        ? last
                        : Math.Min(last, reader.FirstOffset > first ? reader.FirstOffset - 1 : reader.LastOffset);
                records.Isolate(first, last)[0].BeginChange(DeliveryState.Archived, isAcknowledgement: false);
                offset = last + 1;
                HasSkipped = true;
                continue;
            }

            if (!isNarrowed && Acquisition.GetNarrowedSize(range, settings) is { } size)
            {
                if (acquisition is not null)
                {
                    break;
                }

                last = Math.Min(last, first + size - 1);
                stopOffset = last + 1;
                isNarrowed = true;
            }

            if (!Acquisition.TryAddBatch(ref acquisition, reader.Bytes, ref budget))
            {
                break;
            }

            last = Math.Min(Math.Min(last, reader.LastOffset), records.StartOffset + maxInFlight - 1);
            if (budget.IsExact)
            {
                var windowEnd = first == records.EndOffset ? records.StartOffset + settings.MaxRecordLocks : long.MaxValue;
                last = Math.Min(last, Math.Min(first + budget.Records, windowEnd) - 1);
            }

            records.Acquire(first, last, holder.Member, holder.DueUs);
            acquisition!.AddRange(new AcquiredRange(first, last, (short)Math.Min(range.DeliveryCount + 1, short.MaxValue)), ref budget);
            offset = last + 1;
        }

        return ErrorCode.None;
    }

    /// <summary>Loads the batches from an offset on into the page cache, and then lets the waiting fetches try again.</summary>
    private ErrorCode LoadInBackground(long offset)
    {
        var replica = partition.Replica;
        var shard = group.Shard;
        var range = new ReadRange(offset, LoadBytes, Limit);
        _isLoading = true;
        shard.Dependencies.RunInBackground(
            new ActionTask(() =>
            {
                if (shard.Dependencies.Preload(replica, range).ShouldRetry)
                {
                    shard.Loop.Post(new ActionTask(() => new LoopTimer(shard.Loop, () => OnLoaded(-1)).Set(LoadRetryMs)));
                }
                else
                {
                    shard.Loop.Post(new ActionTask(() => OnLoaded(offset)));
                }
            })
        );
        return ErrorCode.None;
    }

    private void OnLoaded(long offset)
    {
        _isLoading = false;
        _cachedOffset = offset;
        partition.Readers.Notify();
    }
}
