using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>Records of one key of one partition, which are handled one behind the other. Owned by its <see cref="Lanes{TKey,TValue}"/>.</summary>
internal sealed class Lane<TKey, TValue>((TopicPartition At, uint Hash)? key, LaneRecord<TKey, TValue> first)
{
    /// <summary>Null for a record without key, which has a lane of its own.</summary>
    public (TopicPartition At, uint Hash)? Key => key;

    /// <summary>What is due, at work or at rest. Whoever handles it may read it.</summary>
    public LaneRecord<TKey, TValue> First { get; set; } = first;

    /// <summary>Those that wait for the first; null for none yet.</summary>
    public Queue<LaneRecord<TKey, TValue>>? Behind { get; set; }

    /// <summary>How often the first has failed. For whoever handles it.</summary>
    public int Failures { get; set; }

    /// <summary>True while the first waits to be handled again.</summary>
    public bool IsResting { get; set; }

    public int Count => 1 + (Behind?.Count ?? 0);
}

/// <summary>A record, the bytes of its key and value, and the offsets in which it is open.</summary>
internal readonly record struct LaneRecord<TKey, TValue>(ConsumeRecord<TKey, TValue> Record, int Bytes, OpenOffsets Offsets);
