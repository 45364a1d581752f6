using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Schedules;

/// <summary>
/// Remembers where recently read batches are stored. Records that are due together may come from thousands of batches, and finding a batch
/// in the log takes several reads. Owned by <see cref="SchedulerDependencies.Reads"/>.
/// </summary>
internal sealed class BatchPositionCache
{
    private const int MaxEntries = 32_768,
        OffsetsPerEntry = 64;

    private readonly Dictionary<(long Term, long Range), (FileSlice Bytes, RecordBatchHeader Header)> _batches = [];
    private long _lastTerm;

    /// <summary>Returns a new key for a term of leadership, during which a log is not truncated. Thread-safe.</summary>
    public long NewTerm() => Interlocked.Increment(ref _lastTerm);

    /// <summary>Finds the batch of an offset. On success, the caller must release the bytes, which start with the batch.</summary>
    public bool TryFind(long term, long offset, out FileSlice bytes, out RecordBatchHeader header)
    {
        var isFound = _batches.TryGetValue((term, offset / OffsetsPerEntry), out var batch);
        (bytes, header) = batch;
        return isFound && offset >= header.BaseOffset && offset <= header.LastOffset && bytes.Lease.TryRetain();
    }

    /// <summary>Adds the batch of an offset, unless it is small. The cache does not keep the segment's file open.</summary>
    public void Add(long term, long offset, FileSlice bytes, in RecordBatchHeader header)
    {
        if (header.RecordCount < OffsetsPerEntry / 2)
        {
            return;
        }

        if (_batches.Count >= MaxEntries)
        {
            _batches.Clear();
        }

        _batches[(term, offset / OffsetsPerEntry)] = (bytes, header);
    }
}
