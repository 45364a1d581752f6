using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>
/// The queued records of one key in one partition, which are handled in order. Owned by its <see cref="LaneScheduler{TKey,TValue}"/>.
/// </summary>
internal sealed class Lane<TKey, TValue>((TopicPartition At, uint Hash)? key, LaneRecord<TKey, TValue> head)
{
    /// <summary>The partition and key hash, or null for a record without a key, which gets a dedicated lane.</summary>
    public (TopicPartition At, uint Hash)? Key => key;

    /// <summary>
    /// The first record of the lane, which is ready, running or waiting for a retry. The worker that handles the record may read this
    /// property.
    /// </summary>
    public LaneRecord<TKey, TValue> Head { get; set; } = head;

    /// <summary>The records after the head, or null if there have been none.</summary>
    public Queue<LaneRecord<TKey, TValue>>? Backlog { get; set; }

    /// <summary>The number of failed attempts of the head record. Only the worker that handles the record uses this property.</summary>
    public int Failures { get; set; }

    /// <summary>Whether the head record is waiting for a retry.</summary>
    public bool IsBackingOff { get; set; }

    public int Count => 1 + (Backlog?.Count ?? 0);
}

/// <summary>A queued record, the size of its key and value, and the tracker of its offset.</summary>
internal readonly record struct LaneRecord<TKey, TValue>(ConsumeRecord<TKey, TValue> Record, int Bytes, OffsetTracker Offsets);
