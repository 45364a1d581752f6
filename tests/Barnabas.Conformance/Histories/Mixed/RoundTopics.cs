using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Conformance.Histories.Mixed;

/// <summary>The topics and the mirror of one round. Immutable.</summary>
internal sealed class RoundTopics(int round)
{
    public const int PartitionCount = 2;

    /// <summary>
    /// The retention of <see cref="Aged"/> and the trim delay of <see cref="Later"/>. It exceeds every outage of the mirror, which fails if
    /// it misses a record.
    /// </summary>
    public const int RetentionMs = 45_000;

    /// <summary>The topic of the history, which is also the target of <see cref="Later"/> and the share group's queue.</summary>
    public string Events { get; } = $"r{round}.events";

    /// <summary>The output of the transactional copiers, whose sealed segments move to tiered storage.</summary>
    public string Copies { get; } = $"r{round}.copies";

    /// <summary>The topic with compaction and DeleteRecords.</summary>
    public string Keyed { get; } = $"r{round}.keyed";

    /// <summary>The topic with retention.</summary>
    public string Aged { get; } = $"r{round}.aged";

    /// <summary>The schedule topic.</summary>
    public string Later { get; } = $"r{round}.later";

    public string Mirror { get; } = $"dr{round}";

    /// <summary>The regular expression that matches all topics.</summary>
    public string Pattern { get; } = $"r{round}[.].*";

    public string[] Names => [Later, Events, Copies, Keyed, Aged];

    public TopicPartition[] Partitions => GetPartitions(Names);

    public static TopicPartition[] GetPartitions(params string[] topics) =>
        [.. topics.SelectMany(topic => Enumerable.Range(0, PartitionCount).Select(partition => new TopicPartition(topic, partition)))];

    /// <summary>Returns the definitions of the topics.</summary>
    public NewTopic[] Define() =>
        [
            // Reads of the last 64 KiB of an active segment are never cold, so only a larger segment combines cold reads with the journal.
            Define(Events, ("internal.segment.bytes", "300000"), ("segment.ms", "600000")),
            Define(
                Copies,
                ("internal.segment.bytes", "20000"),
                ("barnabas.flush.on.ack", "true"),
                ("remote.storage.enable", "true"),
                ("local.retention.bytes", "0")
            ),
            Define(Keyed, ("internal.segment.bytes", "8000"), ("cleanup.policy", "compact,delete"), ("min.cleanable.dirty.ratio", "0.01")),
            Define(Aged, ("internal.segment.bytes", "8000"), ("retention.ms", $"{RetentionMs}")),
            Define(Later, ("barnabas.schedule.target", Events), ("segment.ms", "2000")),
        ];

    /// <summary>Returns the definition of one topic.</summary>
    public static NewTopic Define(string name, params (string Key, string Value)[] configs) =>
        new(name, PartitionCount) { Configs = configs.ToDictionary() };
}
