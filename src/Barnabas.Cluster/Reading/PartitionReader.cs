using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Lookups;
using Barnabas.Log.Repair;
using Barnabas.Log.Segments;

namespace Barnabas.Cluster.Reading;

/// <summary>
/// Reads the records of a partition, and returns them, an error or "pending". It decides which offsets are out of range or not local,
/// whether a read would wait for the disk, and which failures count against that disk. Stateless; any thread may use it.
/// </summary>
public static class PartitionReader
{
    /// <summary>Returns OFFSET_OUT_OF_RANGE if a read at the offset would, and NONE otherwise. Does not access the disk.</summary>
    public static ErrorCode CheckRange(LogView view, long offset) => view.IsInRange(offset) ? ErrorCode.None : ErrorCode.OffsetOutOfRange;

    /// <summary>Returns whether a consumer's position is beyond this log, so that it may come from a later leader.</summary>
    public static bool MayBeFromSuccessor(Replica replica, int leaderEpoch, long offset = 0) =>
        replica is { State.ReplicaCount: > 1, View: var view } && (offset > view.LogEndOffset || leaderEpoch > view.Epochs.Latest);

    /// <summary>
    /// Returns the error for corrupt records. Clients retry KAFKA_STORAGE_ERROR, which helps while a repair or another leader is expected.
    /// They pass CORRUPT_MESSAGE to the application.
    /// </summary>
    public static ErrorCode GetCorruptionError(Replica replica) =>
        replica is { State.ReplicaCount: > 1, RepairOutlook: not RepairOutlook.Doubtful }
            ? ErrorCode.KafkaStorageError
            : ErrorCode.CorruptMessage;

    /// <summary>Returns whether an offset is in the log, but below the local log start offset.</summary>
    public static bool IsRemote(LogView view, long offset) => offset < view.LocalLogStartOffset && offset >= view.LogStartOffset;

    /// <summary>
    /// Finds batches in a view of the replica. The slice is valid only if the read has completed, and the caller must then release its
    /// bytes. Reading cached records allocates nothing. A read that may block takes batch headers from <paramref name="cache"/>.
    /// </summary>
    public static ReadResult Read(
        Replica replica,
        LogView view,
        in ReadRange range,
        bool mayBlock,
        out LogSlice slice,
        ISegmentCache? cache = null
    )
    {
        try
        {
            if (mayBlock)
            {
                slice = view.Slice(range.Offset, range.MaxBytes, range.Limit, range.MinOneBatch, cache);
            }
            else if (!view.TrySlice(range.Offset, range.MaxBytes, range.Limit, range.MinOneBatch, out slice))
            {
                return new ReadResult(ReadStatus.PendingDisk);
            }
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            slice = default;
            return Fail(replica, view, e, range.Offset);
        }

        return slice.ErrorCode switch
        {
            ErrorCode.None => ReadResult.Completed,
            ErrorCode.OffsetMovedToTieredStorage => ReadRemote(replica, view, range, mayBlock, out slice),
            _ when slice.IsStale => new ReadResult(ReadStatus.Stale),
            ErrorCode.CorruptMessage => new ReadResult(ReadStatus.Failed, GetCorruptionError(replica)),
            var error => new ReadResult(ReadStatus.Failed, error),
        };
    }

    /// <summary>
    /// Finds batches in the replica's current view, and lends them to <paramref name="use"/> if there are any. An exception from that
    /// callback counts as a failure to read them. Blocks.
    /// </summary>
    public static ReadResult Read(Replica replica, in ReadRange range, Action<FileSlice> use)
    {
        LogView view;
        LogSlice slice;
        ReadResult result;
        do
        {
            view = replica.View;
            result = Read(replica, view, range, mayBlock: true, out slice);
        } while (result.Status == ReadStatus.Stale);

        if (result.Status != ReadStatus.Completed || slice.Bytes.IsEmpty)
        {
            return result;
        }

        try
        {
            use(slice.Bytes);
            return result;
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            return Fail(replica, view, e, range.Offset);
        }
        finally
        {
            slice.Bytes.Release();
        }
    }

    /// <summary>Copies batches into a new array, which is empty unless the read has completed. Blocks.</summary>
    public static ReadResult Copy(Replica replica, in ReadRange range, out byte[] bytes)
    {
        byte[] copied = [];
        var result = Copy(replica, range, slice =>
        {
            var buffer = new byte[slice.Length];
            slice.ReadExactly(buffer);
            copied = buffer;
        });
        bytes = copied;
        return result;
    }

    /// <summary>Has a callback copy the batches, if there are any. Blocks.</summary>
    public static ReadResult Copy(Replica replica, in ReadRange range, Action<FileSlice> copy)
    {
        var generation = replica.View.Generation;
        var result = Read(replica, range, copy);

        // Unless a truncation has shortened the file during the read, a retry would find the same corruption.
        return result.Cause is CorruptLogException && !generation.HasEnded ? result with { Error = GetCorruptionError(replica) } : result;
    }

    /// <summary>Finds the first record with a timestamp or a later one. Blocks.</summary>
    /// <param name="replica">The partition.</param>
    /// <param name="timestampMs">The timestamp, or null for the largest one in the log.</param>
    /// <param name="view">The view that was searched.</param>
    /// <param name="found">The record, or null if there is none or the lookup has not completed.</param>
    public static ReadResult FindByTimestamp(Replica replica, long? timestampMs, out LogView view, out TimestampedOffset? found)
    {
        found = null;
        var awaitsRepair = GetCorruptionError(replica) == ErrorCode.KafkaStorageError && DamagedRange.List(replica.View).Count > 0;
        if (awaitsRepair || replica.Log.Missing is not null)
        {
            // A consumer that seeks to the result could skip the damaged records. Incomplete followers also rely on this error.
            view = replica.View;
            return new ReadResult(ReadStatus.Failed, ErrorCode.KafkaStorageError);
        }

        // The matching segment may be deleted or compacted during the search, which then continues in the current view.
        do
        {
            view = replica.View;

            // Timestamps are not ordered, so no local record proves that the remote ones have no match.
            if (view.HasRemotePrefix && timestampMs is { } firstMs)
            {
                var remote = FindRemote(replica)?.FindByTimestamp(view, firstMs, out found) ?? ReadResult.PendingRemote;
                if (remote.IsPending || found is not null)
                {
                    return remote;
                }
            }

            try
            {
                found = timestampMs is { } earliestMs ? LogLookup.ByTimestamp(view, earliestMs) : LogLookup.MaxTimestamp(view);
            }
            catch (Exception e) when (ContainedFailures.CanContain(e))
            {
                return Fail(replica, view, e);
            }
        } while (found is null && !replica.View.ContainsAllSegments(view));

        if (view.HasRemotePrefix && timestampMs is null && !replica.View.IsClosed)
        {
            var remote = FindRemote(replica)?.FindMaxTimestamp(view, ref found) ?? ReadResult.PendingRemote;
            found = remote.IsPending ? null : found;
            return remote;
        }

        // The search skips closed segments, so it proves nothing about a log that was closed meanwhile.
        return found is null && replica.View.IsClosed
            ? new ReadResult(ReadStatus.Failed, ErrorCode.KafkaStorageError)
            : ReadResult.Completed;
    }

    /// <summary>
    /// Returns the first data record from an offset on, or null if it is unknown. For a remote offset, the result is an estimate, because
    /// metrics must not cause downloads. Blocks.
    /// </summary>
    public static UnreadRecord? FindUnread(Replica replica, long offset)
    {
        var view = replica.View;
        try
        {
            offset = Math.Max(offset, view.LogStartOffset);
            if (!IsRemote(view, offset))
            {
                return LogLookup.FindUnread(view, offset);
            }

            return FindRemote(replica)?.EstimateTimestamp(view, offset) is { } timestampMs
                ? new UnreadRecord(offset, Exists: true, timestampMs)
                : null;
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            Fail(replica, view, e, offset);
            return null;
        }
    }

    /// <summary>
    /// Reports an exception from a local segment of the view, such as from the bytes of a slice. An I/O error takes the directory offline.
    /// </summary>
    public static ReadResult Fail(Replica replica, LogView view, Exception cause, long offset = -1)
    {
        replica.ReadFailed(cause, view, offset);
        return new ReadResult(ReadStatus.Failed, ErrorCode.KafkaStorageError, cause);
    }

    /// <summary>Returns how a read at a remote offset would end, and starts the downloads that it may start.</summary>
    public static ReadResult Probe(Replica replica, LogView view, long offset, ReadLimit limit, RemoteLoad load) =>
        FindRemote(replica) is { } remote
            ? remote.Read(view, new ReadRange(offset, MaxBytes: 0, limit, MinOneBatch: false, load), out _) ?? ReadResult.Completed
            : ReadResult.PendingRemote;

    /// <summary>Returns the reader of a replica's remote records, or null if the replica or the broker has no tiered storage.</summary>
    public static IRemoteReader? FindRemote(Replica replica) => replica.Extensions.Find<RemoteLog>()?.Reader;

    private static ReadResult ReadRemote(Replica replica, LogView view, in ReadRange range, bool mayBlock, out LogSlice slice)
    {
        slice = default;
        return FindRemote(replica) is { } remote
            ? remote.Read(view, range, out slice)
                ?? Read(replica, view, range with { Offset = view.LocalLogStartOffset }, mayBlock, out slice)
            : ReadResult.PendingRemote;
    }
}
