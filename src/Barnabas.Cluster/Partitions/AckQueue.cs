using Barnabas.Base;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// A partition's appends that wait for the high watermark or the flushed offset to pass them, in offset order. Owned by the partition's
/// shard.
/// </summary>
internal sealed class AckQueue
{
    private PartitionAppend? _first;
    private PartitionAppend? _last;

    public bool IsEmpty => _first is null;

    public void Add(PartitionAppend part)
    {
        // A duplicate batch has its original, lower offsets, so the order is not strict. It is released together with the append before it.
        part.NextInQueue = null;
        if (_last is null)
        {
            _first = part;
        }
        else
        {
            _last.NextInQueue = part;
        }

        _last = part;
    }

    /// <summary>Completes the appends below <paramref name="endOffset"/> with the given result.</summary>
    public void Release(long endOffset, ErrorCode outcome)
    {
        while (_first is { } part && part.LastOffset < endOffset)
        {
            RemoveFirst(part);
            part.Error = outcome;
            part.Task!.Acknowledge();
        }
    }

    /// <summary>Fails all waiting appends, because the partition has moved, failed or been deleted.</summary>
    public void Fail(ErrorCode error)
    {
        while (_first is { } part)
        {
            RemoveFirst(part);
            part.Error = error;
            part.Task!.Acknowledge();
        }
    }

    /// <summary>Removes an append. Returns false if it is not queued.</summary>
    public bool Remove(PartitionAppend target)
    {
        PartitionAppend? before = null;
        for (var part = _first; part is not null; before = part, part = part.NextInQueue)
        {
            if (!ReferenceEquals(part, target))
            {
                continue;
            }

            if (before is null)
            {
                RemoveFirst(part);
                return true;
            }

            before.NextInQueue = part.NextInQueue;
            if (ReferenceEquals(_last, part))
            {
                _last = before;
            }

            part.NextInQueue = null;
            return true;
        }

        return false;
    }

    private void RemoveFirst(PartitionAppend part)
    {
        _first = part.NextInQueue;
        if (_first is null)
        {
            _last = null;
        }

        part.NextInQueue = null;
    }
}
