using Barnabas.Base.Seams;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Tiering.Recovery;

/// <summary>Downloads what a log needs to continue at a remote offset. Stateless; blocks.</summary>
public static class PrefixLoader
{
    /// <summary>Returns the epochs and producers at an offset within a segment or at its end. Runs on a worker.</summary>
    internal static RemotePrefix Load(TieredReplica owner, RemoteSegment segment, long logStartOffset, long endOffset)
    {
        var whole = owner.Tier.Objects.ReadPrefix(segment, logStartOffset);
        owner.Tier.MarkDirectories();
        return Shorten(owner.Tier.Objects, owner.Segments!.All, whole, endOffset, owner.Replica.State.Config, owner.Tier.Workers);
    }

    /// <summary>Returns a prefix that ends at an offset within the last segment of another prefix.</summary>
    /// <param name="objects">The store.</param>
    /// <param name="segments">The partition's segments, by start offset.</param>
    /// <param name="whole">The prefix at the end of a segment.</param>
    /// <param name="endOffset">The new end.</param>
    /// <param name="config">The log's configuration.</param>
    /// <param name="workers">The workers that run this call, or null.</param>
    public static RemotePrefix Shorten(
        SegmentObjects objects,
        IReadOnlyList<RemoteSegment> segments,
        RemotePrefix whole,
        long endOffset,
        LogConfig config,
        ITierWorkers? workers
    )
    {
        if (endOffset == whole.EndOffset)
        {
            return whole;
        }

        // Only the end of a segment has a producer snapshot, so the batches after the last such end are replayed.
        var ranges = new RemoteRanges(segments, whole.Epochs).Between(whole.StartOffset, endOffset).ToArray();
        var last = Array.FindLastIndex(ranges, range => range.End == range.Segment.EndOffset && range.End <= endOffset);
        var replay = new PrefixReplay(
            last < 0 ? RemotePrefix.CreateEmpty(0) : objects.ReadPrefix(ranges[last].Segment, whole.StartOffset),
            config,
            segments[0].Partition.Index
        );
        foreach (var range in ranges[(last + 1)..])
        {
            workers?.RenewDeadline(range.Segment.SizeBytes);
            var index = objects.ReadChunkIndex(range.Segment);
            var end = Math.Min(range.End, endOffset);
            for (var number = index.Find(range.Start); number < index.Count && index.Find(end - 1) + 1 >= number; number++)
            {
                var chunk = objects.ReadChunk(range.Segment, index, number);
                try
                {
                    replay.Add(
                        chunk.HasBatchAcross(end)
                            ? throw new TieredStorageException($"offset {end} is inside a batch, so the log cannot continue there")
                            : chunk,
                        end
                    );
                }
                finally
                {
                    chunk.Memory.Release();
                }
            }
        }

        return replay.Truncate(whole, endOffset);
    }
}
