using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// Checkpoints a replica's log start offset as soon as it changes. The log is flushed first, because its end may have the only other
/// copies of the deleted records. Owned by the partition's shard.
/// </summary>
internal sealed class DurableLogStart(Replica replica, long storedOffset)
{
    private const long RetryMs = 500;

    private long _storedOffset = storedOffset;
    private (long StartOffset, long EndOffset)? _pending;
    private bool _isWriting;

    /// <summary>The log start offset that survives a crash. Thread-safe.</summary>
    public long StoredOffset => Volatile.Read(ref _storedOffset);

    /// <summary>Takes the next step at the end of a turn. Returns whether it waits for a flush of the log.</summary>
    public bool Advance()
    {
        if (_isWriting || (_pending is null && _storedOffset == replica.View.LogStartOffset))
        {
            return false;
        }

        var log = replica.Log;
        _pending ??= (replica.View.LogStartOffset, log.LogEndOffset);
        if (log.DurableEndOffset < Math.Min(_pending.Value.EndOffset, log.LogEndOffset))
        {
            return true;
        }

        _isWriting = true;
        replica.Shard.Maintenance.WriteLogStarts(isWritten => replica.Shard.Loop.Post(new ActionTask(() => OnWritten(isWritten))));
        return false;
    }

    private void OnWritten(bool isWritten)
    {
        if (!isWritten)
        {
            new LoopTimer(replica.Shard.Loop, EndWrite).Set(RetryMs);
            return;
        }

        Volatile.Write(ref _storedOffset, _pending!.Value.StartOffset);
        EndWrite();
    }

    private void EndWrite()
    {
        _pending = null;
        _isWriting = false;
        if (replica.Failure is null)
        {
            replica.Touch();
        }
    }
}
