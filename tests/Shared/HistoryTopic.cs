namespace Barnabas.Shared;

/// <summary>The expected state of one partition in a <see cref="BrokerHistory"/>. Owned by the history.</summary>
internal sealed class HistoryPartition
{
    /// <summary>The offset of the next record, according to the produce responses.</summary>
    public long EndOffset { get; set; }

    /// <summary>The log start offset that DeleteRecords set.</summary>
    public long StartOffset { get; set; }

    /// <summary>The epoch and the next sequence number of each producer ID.</summary>
    public Dictionary<long, (short Epoch, int Sequence)> Producers { get; } = [];

    /// <summary>The last idempotent batch and its offset, for retries.</summary>
    public (byte[] Batch, long BaseOffset)? LastIdempotent { get; set; }

    /// <summary>The producers with an open transaction.</summary>
    public SortedSet<long> OpenTransactions { get; } = [];
}

/// <summary>A topic of a <see cref="BrokerHistory"/>. Owned by the history.</summary>
internal sealed class HistoryTopic(string name, string kind, int partitions)
{
    /// <summary>The configuration of each kind of topic. Every history has at least one topic of each kind.</summary>
    public static readonly IReadOnlyDictionary<string, (string Key, string Value)[]> Kinds = new SortedDictionary<
        string,
        (string, string)[]
    >(StringComparer.Ordinal)
    {
        ["plain"] = [],
        ["rolling"] = [("segment.ms", "20000"), ("index.interval.bytes", "100")],
        ["stamped"] = [("message.timestamp.type", "LogAppendTime"), ("index.interval.bytes", "300")],
        ["retained"] = [("retention.bytes", "6000"), ("segment.ms", "20000")],
        ["recoded"] = [("compression.type", "gzip")],
        ["tight"] = [("segment.index.bytes", "60"), ("index.interval.bytes", "0")],
        ["compacted"] = [("cleanup.policy", "compact"), ("segment.ms", "20000")],
    };

    public string Name => name;

    public string Kind => kind;

    public List<HistoryPartition> Partitions { get; } = [.. Enumerable.Range(0, partitions).Select(_ => new HistoryPartition())];
}
