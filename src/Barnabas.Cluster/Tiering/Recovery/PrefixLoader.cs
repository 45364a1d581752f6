using Barnabas.Base.Seams;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Tiering.Recovery;

/// <summary>Downloads what a log needs to continue at a remote offset. Stateless; runs on a worker.</summary>
internal static class PrefixLoader
{
    /// <summary>Returns the epochs and producers at an offset within a segment or at its end.</summary>
    public static RemotePrefix Load(TieredReplica owner, RemoteSegment segment, long logStartOffset, long endOffset)
    {
        var objects = owner.Tier.Objects;
        var whole = objects.ReadPrefix(segment, logStartOffset);
        owner.Tier.MarkDirectories();
        if (endOffset == segment.EndOffset)
        {
            return whole;
        }

        // Only the end of a segment has a producer snapshot, so the batches after the last such end are replayed.
        var ranges = new RemoteRanges(owner.Segments!.All, whole.Epochs).Between(whole.StartOffset, endOffset).ToArray();
        var last = Array.FindLastIndex(ranges, range => range.End == range.Segment.EndOffset && range.End <= endOffset);
        var replay = new PrefixReplay(
            last < 0 ? RemotePrefix.CreateEmpty(0) : objects.ReadPrefix(ranges[last].Segment, logStartOffset),
            owner.Replica.State.Config,
            owner.Partition.Index
        );
        foreach (var range in ranges[(last + 1)..])
        {
            owner.Tier.Workers.RenewDeadline(range.Segment.SizeBytes);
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
