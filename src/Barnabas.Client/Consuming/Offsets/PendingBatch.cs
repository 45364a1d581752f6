namespace Barnabas.Client.Consuming.Offsets;

/// <summary>
/// The offsets of a batch that spans fetch responses and partitions. They count as processed only after the batch is delivered and
/// completed. Safe on any thread.
/// </summary>
internal sealed class PendingBatch
{
    private readonly Lock _lock = new();
    private readonly Dictionary<PartitionRun, (long ReadTo, int Epoch)> _runs = [];
    private bool _isDelivered;

    /// <summary>
    /// Delays the revocation of a partition until <see cref="Release"/>. Returns false if the revocation has already begun.
    /// </summary>
    public bool TryHold(PartitionRun run)
    {
        lock (_lock)
        {
            return _runs.ContainsKey(run) || (run.TryBeginWork() && _runs.TryAdd(run, (-1, -1)));
        }
    }

    /// <summary>Extends the batch to this offset of a held run.</summary>
    public void Advance(PartitionRun run, long readTo, int epoch)
    {
        lock (_lock)
        {
            _runs[run] = (readTo, epoch);
        }
    }

    /// <summary>Records that the application received the batch.</summary>
    public void Deliver()
    {
        lock (_lock)
        {
            _isDelivered = true;
        }
    }

    /// <summary>Marks a delivered batch as processed.</summary>
    public void Complete()
    {
        lock (_lock)
        {
            foreach (var (run, (readTo, epoch)) in _runs)
            {
                if (_isDelivered && readTo > run.ProcessedTo)
                {
                    run.MarkProcessed(readTo, epoch);
                }
            }
        }
    }

    /// <summary>Returns the end of the batch in each of its runs, and whether the application received the batch.</summary>
    public (ProcessedOffset[] Ends, bool IsDelivered) Describe()
    {
        lock (_lock)
        {
            return ([.. _runs.Select(each => new ProcessedOffset(each.Key, each.Value.ReadTo, each.Value.Epoch))], _isDelivered);
        }
    }

    /// <summary>Empties the batch, and releases its partitions. Returns true if a revocation may be waiting for the release.</summary>
    public bool Release()
    {
        lock (_lock)
        {
            var isAwaited = false;
            foreach (var run in _runs.Keys)
            {
                // A seek invalidates a run, and its partition may have been revoked since.
                isAwaited |= run.EndWork() || run.IsInvalid;
            }

            _runs.Clear();
            _isDelivered = false;
            return isAwaited;
        }
    }
}
