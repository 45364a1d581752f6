using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming.Handling;

/// <summary>A record from its decoding until its handler has succeeded. Owned by its <see cref="HandlerScheduler"/>.</summary>
/// <param name="lane">Records of one partition with the same lane are handled one after the other.</param>
/// <param name="encodedBytes">The size of the record in its batch.</param>
internal abstract class QueuedRecord(long lane, int encodedBytes)
{
    /// <summary>An estimate of the memory that a queued record needs in addition to its key, value and headers.</summary>
    private const int OverheadBytes = 200;

    public abstract PartitionRun Run { get; }

    public abstract long Offset { get; }

    public abstract int LeaderEpoch { get; }

    public long Lane => lane;

    public long Bytes => (long)encodedBytes + OverheadBytes;

    /// <summary>The next record of the lane, or null.</summary>
    public QueuedRecord? Next { get; set; }

    /// <summary>When the running attempt started, or -1 if none is running.</summary>
    public long StartedMs { get; set; } = -1;

    /// <summary>Whether the running attempt has given up its worker.</summary>
    public bool IsDetached { get; set; }

    /// <summary>The number of failed attempts. Only the worker that handles the record uses this property.</summary>
    public int Failures { get; set; }
}

/// <summary>A queued record with its key and value. Owned by its <see cref="HandlerScheduler"/>.</summary>
internal sealed class QueuedRecord<TKey, TValue>(ConsumeRecord<TKey, TValue> record, long lane, int encodedBytes)
    : QueuedRecord(lane, encodedBytes)
{
    public ConsumeRecord<TKey, TValue> Record => record;

    public override PartitionRun Run => record.Run;

    public override long Offset => record.Offset;

    public override int LeaderEpoch => record.LeaderEpoch;
}
