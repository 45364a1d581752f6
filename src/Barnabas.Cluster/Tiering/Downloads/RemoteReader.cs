using Barnabas.Base;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log;
using Barnabas.Log.Indexes;
using Barnabas.Log.Lookups;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Tiering.Downloads;

/// <summary>Reads the remote ranges of one replica through the broker's cache. Immutable.</summary>
internal sealed class RemoteReader(TieredReplica owner) : IRemoteReader
{
    private const int ReadAheadChunks = 2;

    // The next segment needs several requests in sequence before its first chunk arrives.
    private const int NextSegmentChunks = 16;

    /// <inheritdoc/>
    public int MaxWaitMs => owner.Tier.GetMaxFetchWaitMs();

    private IRemoteCache Cache => owner.Tier.Cache;

    private SegmentObjects Objects => owner.Tier.Objects;

    /// <inheritdoc/>
    public ReadResult? Read(LogView view, in ReadRange range, out LogSlice slice)
    {
        slice = LogSlice.Empty(range.Offset);
        if (owner.GetRanges(view) is not { } ranges)
        {
            return ReadResult.PendingRemote;
        }

        var limit = view.GetOffset(range.Limit);
        for (var offset = range.Offset; offset < limit; )
        {
            if (offset >= view.LocalLogStartOffset)
            {
                return null;
            }

            if (ranges.Between(offset, offset + 1) is not [var remote])
            {
                return ReadResult.RemoteFailure;
            }

            if (ReadSegment(view, ranges, remote, range with { Offset = offset }, ref slice) is { } result)
            {
                return result;
            }

            offset = remote.End;
        }

        return ReadResult.Completed;
    }

    /// <inheritdoc/>
    public ReadResult? ReadCopy(LogView view, in ReadRange range, out LogSlice slice)
    {
        slice = LogSlice.Empty(range.Offset);
        return owner.GetRanges(view) is { } ranges && ranges.Between(range.Offset, range.Offset + 1) is [var remote]
            ? ReadSegment(view, ranges, remote, range, ref slice)
            : null;
    }

    /// <inheritdoc/>
    public ReadResult FindByTimestamp(LogView view, long timestampMs, out TimestampedOffset? found)
    {
        found = null;
        var result = ListRanges(view, out var ranges);
        for (var i = 0; i < ranges.Length && found is null && !result.IsPending; i++)
        {
            if (ranges[i].Segment.MaxTimestampMs >= timestampMs)
            {
                result = Search(view, ranges[i], RemoteItemKind.FirstTimestamp, timestampMs, out found);
            }
        }

        return result;
    }

    /// <inheritdoc/>
    public ReadResult FindMaxTimestamp(LogView view, ref TimestampedOffset? found)
    {
        var result = ListRanges(view, out var ranges);
        foreach (var range in ranges.ToArray().OrderByDescending(range => range.Segment.MaxTimestampMs))
        {
            var maxMs = range.Segment.MaxTimestampMs;
            if (result.IsPending || !IsBetter(maxMs, range.Start, found))
            {
                break;
            }

            // The segment's largest timestamp may be outside the range, which then has to be scanned.
            result = Search(view, range, RemoteItemKind.FirstTimestamp, maxMs, out var candidate);
            result =
                result.IsPending || candidate is not null ? result : Search(view, range, RemoteItemKind.MaxTimestamp, 0, out candidate);
            found = candidate is { } record && IsBetter(record.TimestampMs, record.Offset, found) ? candidate : found;
        }

        return result;
    }

    /// <inheritdoc/>
    public long? EstimateTimestamp(LogView view, long offset)
    {
        if (owner.GetRanges(view) is not { } ranges || ranges.Between(offset, offset + 1) is not [var range])
        {
            return null;
        }

        var endMs = range.Segment.MaxTimestampMs;
        var startMs = ranges.Between(range.Start - 1, range.Start) is [var previous]
            ? Math.Min(endMs, previous.Segment.MaxTimestampMs)
            : endMs;
        return startMs + (long)((endMs - startMs) * ((offset + 1.0 - range.Start) / (range.End - range.Start)));
    }

    /// <inheritdoc/>
    public long? FindUploadedEnd(LogView view) => owner.GetRanges(view)?.EndOffset;

    /// <inheritdoc/>
    public bool CanRestartAfter(LogView view, long offset) => owner.GetRanges(view)?.LastRestartOffset > offset;

    private static bool IsBetter(long timestampMs, long offset, TimestampedOffset? than) =>
        than is not { } best || timestampMs > best.TimestampMs || (timestampMs == best.TimestampMs && offset < best.Offset);

    // Returns null if the range has no further batch.
    private ReadResult? ReadSegment(LogView view, RemoteRanges ranges, RemoteRange remote, in ReadRange range, ref LogSlice slice)
    {
        var mayRequest = range.Load != RemoteLoad.None;
        var result = Cache.Get(owner, DescribeIndex(remote.Segment), out var value, mayRequest);
        if (value is not ChunkIndex index)
        {
            return result;
        }

        var end = Math.Min(remote.End, view.GetOffset(range.Limit));
        for (var number = index.Find(range.Offset); number < index.Count && number <= index.Find(end - 1); number++)
        {
            var item = DescribeChunk(remote.Segment, index, number, range.Load);
            result = Cache.Get(owner, item, out value, mayRequest);
            if (value is not RemoteChunk chunk)
            {
                return result;
            }

            try
            {
                index.OnRead(number, chunk);
                var selected = chunk.Select(range.Offset, end, range.MaxBytes, range.MinOneBatch);
                if (selected is not { } batches)
                {
                    Cache.OnConsumed(item.Key);

                    // Segments of different histories can meet inside a batch, whose first records the reader would then skip.
                    if (end == remote.End && chunk.HasBatchAcross(end))
                    {
                        return ReadResult.RemoteFailure;
                    }

                    continue;
                }

                List<AbortedTransaction> aborted = [];
                result = range.Limit == ReadLimit.LastStable ? ListAborted(view, ranges, range.Offset, batches.EndOffset, aborted) : result;
                if (result.IsPending)
                {
                    // Retries would otherwise keep the chunk from the readers that can make progress.
                    if (result.Error != ErrorCode.None)
                    {
                        Cache.OnConsumed(item.Key);
                    }

                    return result;
                }

                if (batches.Position + batches.Length == chunk.Bytes.Length)
                {
                    Cache.OnConsumed(item.Key);
                    if (range.Load == RemoteLoad.Ahead)
                    {
                        ReadAhead(ranges, remote, view.LocalLogStartOffset, index, number + 1);
                    }
                }

                slice = chunk.CreateSlice(batches, aborted);
                return result;
            }
            finally
            {
                chunk.Memory.Release();
            }
        }

        return null;
    }

    private void ReadAhead(RemoteRanges ranges, RemoteRange current, long endOffset, ChunkIndex index, int next)
    {
        for (var number = next; number < Math.Min(index.Count, next + ReadAheadChunks); number++)
        {
            Load(current, index, number);
        }

        if (ranges.Between(current.End, endOffset) is [var following, ..] && next + NextSegmentChunks >= index.Count)
        {
            Cache.Get(owner, DescribeIndex(following.Segment), out var value);
            if (value is ChunkIndex nextIndex && nextIndex.Find(following.Start) is var first && first < nextIndex.Count)
            {
                Load(following, nextIndex, first);
            }
        }

        // The download cache may block, so its read-ahead starts on the worker.
        void Load(RemoteRange range, ChunkIndex chunks, int number)
        {
            var item = DescribeChunk(range.Segment, chunks, number, RemoteLoad.Ahead);
            Cache.ReadAhead(owner, item with { Load = LoadWithDownloads });

            object? LoadWithDownloads()
            {
                owner.Tier.Downloads?.ReadAhead(ranges.Between(range.Start, endOffset), chunks.GetPosition(number));
                return item.Load();
            }
        }
    }

    // A transaction is listed in the segment that has its marker, which may be any later one.
    private ReadResult ListAborted(LogView view, RemoteRanges ranges, long from, long to, List<AbortedTransaction> found)
    {
        var end = Math.Min(view.LocalLogStartOffset, ranges.GetCoveredEnd(from));
        foreach (var range in ranges.WithAbortsBetween(from, end))
        {
            var segment = range.Segment;
            var result = Cache.Get(
                owner,
                new(new(segment.Id, RemoteItemKind.Aborted), 0, () => Objects.ReadAborted(segment)),
                out var value
            );
            if (value is not AbortedTransaction[] entries)
            {
                return result;
            }

            foreach (var entry in entries)
            {
                if (entry.LastOffset < Math.Max(from, range.Start) || entry.LastOffset >= Math.Min(end, range.End))
                {
                    continue;
                }

                if (entry.FirstOffset < to)
                {
                    found.Add(entry);
                }

                if (entry.LastStableOffset >= to)
                {
                    return ReadResult.Completed;
                }
            }
        }

        found.AddRange(view.GetAbortedTransactions(from, to));
        return end < view.LocalLogStartOffset ? VerifyStableBeforeHole(ranges.Between(from, end)[^1], to) : ReadResult.Completed;
    }

    // A hole may have the marker of any transaction that is open at its start.
    private ReadResult VerifyStableBeforeHole(RemoteRange last, long to)
    {
        var segment = last.Segment;
        var result = Cache.Get(owner, new(new(segment.Id, RemoteItemKind.StableOffset), 0, () => FindStableOffset()), out var value);
        return last.End < segment.EndOffset || (long?)value < to ? ReadResult.RemoteFailure : result;

        long FindStableOffset() =>
            Objects
                .ReadPrefix(segment, 0)
                .ListOpenTransactions()
                .Select(open => open.TransactionFirstOffset)
                .Append(segment.EndOffset)
                .Min();
    }

    // Timestamps are not ordered, so a search needs all ranges.
    private ReadResult ListRanges(LogView view, out ReadOnlySpan<RemoteRange> found)
    {
        found = [];
        if (owner.GetRanges(view) is not { } ranges)
        {
            return ReadResult.PendingRemote;
        }

        found = ranges.Between(view.LogStartOffset, view.LocalLogStartOffset);
        return ranges.GetCoveredEnd(view.LogStartOffset) < view.LocalLogStartOffset ? ReadResult.RemoteFailure : ReadResult.Completed;
    }

    // A search may read more chunks than the cache holds, so it runs as one job, and only its result is cached.
    private ReadResult Search(LogView view, RemoteRange range, RemoteItemKind kind, long timestampMs, out TimestampedOffset? found)
    {
        var key = new RemoteItemKey(range.Segment.Id, kind, timestampMs, (Math.Max(range.Start, view.LogStartOffset), range.End));
        var result = Cache.Get(owner, new(key, 0, () => Scan(range.Segment, key)), out var value);
        found = (TimestampedOffset?)value;
        return result;
    }

    private TimestampedOffset? Scan(RemoteSegment segment, RemoteItemKey search)
    {
        var (start, end) = search.Offsets;
        var findsLargest = search.Kind == RemoteItemKind.MaxTimestamp;
        var index = Objects.ReadChunkIndex(segment);
        var first = index.Find(Math.Max(start, Objects.FindSearchStart(segment, index, search.Number)));
        TimestampedOffset? found = null;
        for (var number = first; number < index.Count && (found is null || findsLargest); number++)
        {
            var chunk = Objects.ReadChunk(segment, index, number);
            try
            {
                found =
                    chunk.Search(search.Number, start, end, findsLargest) is { } record
                    && IsBetter(record.TimestampMs, record.Offset, found)
                        ? record
                        : found;
            }
            finally
            {
                chunk.Memory.Release();
            }
        }

        return found;
    }

    private RemoteItem DescribeIndex(RemoteSegment segment) =>
        new(new(segment.Id, RemoteItemKind.ChunkIndex), 0, () => Objects.ReadChunkIndex(segment));

    private RemoteItem DescribeChunk(RemoteSegment segment, ChunkIndex index, int number, RemoteLoad load) =>
        new(new(segment.Id, RemoteItemKind.Chunk, number), index.GetLength(number), () =>
            Objects.ReadChunk(segment, index, number, load == RemoteLoad.Ahead ? owner.Tier.Downloads : null)
        );
}
