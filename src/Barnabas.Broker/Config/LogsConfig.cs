using Barnabas.Cluster.Journal;
using Barnabas.Cluster.LogManagement.CleanerScheduling;
using Barnabas.Log.Compaction;

namespace Barnabas.Broker.Config;

/// <summary>The broker-wide log settings and the defaults for new topics. Immutable and thread-safe.</summary>
public sealed class LogsConfig
{
    internal LogsConfig(BrokerConfig config)
    {
        AutoCreateTopics = config.Boolean("auto.create.topics.enable");
        DeleteTopics = config.Boolean("delete.topic.enable");
        Partitions = config.Int("num.partitions");
        ReplicationFactor = (short)config.Int("default.replication.factor");
        RetentionCheckIntervalMs = config.Long("log.retention.check.interval.ms");
        RecoveryPointIntervalMs = config.Int("log.flush.offset.checkpoint.interval.ms");
        LogStartIntervalMs = config.Int("log.flush.start.offset.checkpoint.interval.ms");
        HighWatermarkIntervalMs = config.Long("replica.high.watermark.checkpoint.interval.ms");
        InitialTaskDelayMs = config.Long("log.initial.task.delay.ms");
        CleanerEnabled = config.Boolean("log.cleaner.enable");
        var cleaners = config.Int("log.cleaner.threads");
        var memory = new CleaningMemory(
            config.Long("log.cleaner.dedupe.buffer.size") / Math.Max(1, cleaners),
            config.Double("log.cleaner.io.buffer.load.factor"),
            config.Int("log.cleaner.io.buffer.size") / Math.Max(1, cleaners)
        );
        Cleaner = new CleanerSettings(
            config.Long("log.cleaner.backoff.ms"),
            config.Double("log.cleaner.io.max.bytes.per.second"),
            memory,
            cleaners
        );
        MaxReplicaLagTimeMs = config.Long("replica.lag.time.max.ms");
        JournalMode = config.Text("barnabas.log.journal") switch
        {
            "on" => JournalMode.On,
            "off" => JournalMode.Off,
            _ => JournalMode.Auto,
        };
    }

    /// <summary>When the shared journal is used.</summary>
    internal JournalMode JournalMode { get; }

    /// <summary>Whether a missing topic is created when a client requests its metadata.</summary>
    public bool AutoCreateTopics { get; }

    /// <summary>Whether topics may be deleted.</summary>
    public bool DeleteTopics { get; }

    /// <summary>The default number of partitions for a new topic.</summary>
    public int Partitions { get; }

    /// <summary>The default replication factor for a new topic.</summary>
    public short ReplicationFactor { get; }

    /// <summary>The interval between retention checks.</summary>
    public long RetentionCheckIntervalMs { get; }

    /// <summary>The interval between checkpoints of the recovery points.</summary>
    public int RecoveryPointIntervalMs { get; }

    /// <summary>The interval between checkpoints of the log start offsets.</summary>
    public int LogStartIntervalMs { get; }

    /// <summary>The interval between checkpoints of the high watermarks.</summary>
    public long HighWatermarkIntervalMs { get; }

    /// <summary>The delay after startup before periodic log maintenance begins.</summary>
    public long InitialTaskDelayMs { get; }

    /// <summary>Whether the log cleaner runs.</summary>
    public bool CleanerEnabled { get; }

    /// <summary>The log cleaner's settings.</summary>
    public CleanerSettings Cleaner { get; }

    /// <summary>How long a follower may fail to catch up before it is removed from the ISR.</summary>
    public long MaxReplicaLagTimeMs { get; }
}
