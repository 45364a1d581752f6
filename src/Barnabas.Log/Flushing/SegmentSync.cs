using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Flushing;

/// <summary>
/// Makes the batches of a log durable in its segments. Unlike a <see cref="FlushJob"/>, it writes none of the files that recovery can
/// rebuild, so it does not advance the recovery point, and it may run concurrently with the log's jobs. The log's owner creates it, and
/// another thread runs and then releases it. Immutable.
/// </summary>
public sealed class SegmentSync
{
    private readonly Segment[] _segments;
    private readonly bool _syncsDirectory;

    internal SegmentSync(Segment[] segments, bool syncsDirectory, long endOffset, LogGeneration generation)
    {
        (_segments, _syncsDirectory, EndOffset, Generation) = (segments, syncsDirectory, endOffset, generation);
        Array.ForEach(segments, segment => segment.Lease.Retain());
    }

    /// <summary>The offset below which the log is durable afterwards.</summary>
    internal long EndOffset { get; }

    /// <summary>The log's generation when the sync was created.</summary>
    internal LogGeneration Generation { get; }

    /// <summary>The segment that was active.</summary>
    internal Segment Last => _segments[^1];

    /// <summary>Runs the syncs of logs on one disk, which then writes all their files concurrently. Blocks.</summary>
    /// <exception cref="IOException">See <see cref="IDisk.SyncAll"/>.</exception>
    public static void RunAll(IReadOnlyList<SegmentSync> syncs)
    {
        var files = syncs.SelectMany(sync => sync._segments).Select(segment => segment.Data).ToList();
        if (files.Count > 1)
        {
            files.ForEach(file => file.StartWriteOut());
        }

        FaultPoint.Here("sync.before-segments");
        var disk = syncs[0].Last.Disk;
        disk.SyncAll(files, [.. syncs.Where(sync => sync._syncsDirectory).Select(sync => sync.Last.Directory)]);
        foreach (var sync in syncs)
        {
            FlushJob.ThrowIfDirectoryIsMissing(disk, sync.Last.Directory);
        }
    }

    /// <summary>Releases the references to the segment files. Call it only once.</summary>
    public void Release() => Array.ForEach(_segments, segment => segment.Lease.Release());
}
