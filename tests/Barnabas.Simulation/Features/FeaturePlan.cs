using Barnabas.Base.Seams;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Features.Logs;
using Barnabas.Simulation.Mirroring;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Shares;

namespace Barnabas.Simulation.Features;

/// <summary>
/// The features and the settings of one run. Each run omits some features, because one feature can suppress the states in which the faults
/// of another one show. Immutable.
/// </summary>
internal sealed record FeaturePlan
{
    /// <summary>The schedule topic. Its target is <see cref="WholeClusterWorld.Topic"/>, which has all other features.</summary>
    public const string Schedule = "later";

    /// <summary>A duration that exceeds all clock jumps of a run together.</summary>
    public const string ForeverMs = "2147483647";

    /// <summary>The shortest <c>retention.ms</c>, which no <c>local.retention.ms</c> exceeds.</summary>
    public const long MinRetentionMs = 2_000;

    private const int ScheduleEntryBytes = 96;

    private readonly Dictionary<string, string> _settings,
        _tierSettings;
    private readonly (bool HasBytes, long Ms) _retention;

    /// <summary>Draws a plan.</summary>
    public FeaturePlan(ulong seed)
    {
        var random = new Randomness(seed ^ 0xFEA7_0000_0000_0001UL);
        T Pick<T>(params T[] values) => values[random.Next(values.Length)];

        Seed = seed;
        Features =
            Enum.GetValues<Feature>()
                .Where(feature => feature != Feature.Tiering && random.Chance(feature == Feature.Mirror ? 0.45 : 0.6))
                .Aggregate((all, feature) => all | feature) & ~(Feature.ScheduleTarget | Feature.Promotion);
        Features &= Has(Feature.Mirror) ? Features : ~Feature.Failback;
        IsForced = random.Chance(0.4);
        Kind = Pick(ClusterKind.Combined, ClusterKind.Combined, ClusterKind.Combined, ClusterKind.DedicatedControllers);
        Shape = new HostShape
        {
            SegmentBytes = Pick(2_000, 3_000, 20_000, 200_000),
            MoveChunkBytes = Pick(1, 1, 1_000, 64 << 10),
            MemoryBytes = Pick(1L << 20, 1L << 30),
            Directories = Has(Feature.DirectoryMoves) ? [SimEnvironment.DataPath, "/sim/more"] : [SimEnvironment.DataPath],
        };
        KeyCount = Pick(3, 20, 200);
        RetentionBytes = MaxValueBytes * Pick(10, 30, 80);
        _settings = new Dictionary<string, string>(ShareWorkload.Settings)
        {
            ["barnabas.log.journal"] = Has(Feature.Journal) ? "on" : "off",
            ["barnabas.log.journal.cache.bytes"] = $"{Pick(SimJournal.CacheBytes, 1 << 20)}",
            ["barnabas.log.journal.checkpoint.ms"] = $"{Pick(SimJournal.CheckpointMs, 2_000, 30_000)}",
            ["barnabas.flush.on.ack"] = Pick("false", "false", "true", "true"),
            ["barnabas.schedule.trim.delay.ms"] = "0",
            ["barnabas.schedule.memory.bytes"] = $"{ScheduleEntryBytes * Pick(48, 96, 100_000)}",
            ["replica.alter.log.dirs.io.max.bytes.per.second"] = $"{MaxValueBytes * Pick(10L, 30, 100, 1_000_000)}",
            ["replica.fetch.max.bytes"] = $"{Pick(MaxValueBytes * 4, 1 << 20)}",
            ["log.retention.check.interval.ms"] = $"{Pick(200, 1_000, 5_000)}",
            ["log.initial.task.delay.ms"] = "200",
            ["log.retention.ms"] = "-1",
            ["log.cleaner.min.cleanable.ratio"] = Pick("0.01", "0.5"),
            ["log.message.timestamp.after.max.ms"] = ForeverMs,
            ["producer.id.expiration.ms"] = ForeverMs,
            ["default.replication.factor"] = "3",
        };
        Features |= !Has(Feature.Compaction) && random.Chance(0.7) ? Feature.Tiering : Feature.None;
        _tierSettings = new()
        {
            ["remote.log.storage.system.enable"] = "true",
            ["rlmm.config.remote.log.metadata.topic.num.partitions"] = Pick("1", "2"),
            ["rlmm.config.remote.log.metadata.topic.replication.factor"] = "3",
            ["barnabas.tier.deleted.topic.retention.ms"] = "1000",
            ["remote.log.manager.task.interval.ms"] = Pick("150", "400"),
            ["follower.fetch.last.tiered.offset.enable"] = Pick("false", "true"),
            ["log.local.retention.bytes"] = $"{Pick(0, 0, RetentionBytes / 3)}",
            ["log.local.retention.ms"] = Pick("-2", "50", $"{MinRetentionMs}"),

            // The simulated store is the same for both, but a bucket has the download cache.
            [Pick("rsm.config.storage.root", "rsm.config.storage.s3.bucket.name")] = "tier",
            ["rsm.config.storage.s3.region"] = "simulated",
            ["barnabas.tier.credentials"] = "aws",
            ["rsm.config.fetch.chunk.cache.size"] = Pick("50000", "5000000"),
        };
        _retention = Pick((true, -1L), (true, -1L), (true, 3 * MinRetentionMs), (false, MinRetentionMs), (false, 3 * MinRetentionMs));
        HasShortages = random.Chance(0.5);
        HasSchemas = random.Chance(0.3);
    }

    public ulong Seed { get; }

    public Feature Features { get; init; }

    /// <summary>Whether the promotion happens while the source's producers write.</summary>
    public bool IsForced { get; }

    public ClusterKind Kind { get; }

    public HostShape Shape { get; init; }

    /// <summary>The number of distinct keys.</summary>
    public int KeyCount { get; }

    /// <summary>The total retention, which in a tiered topic must leave room for remote segments.</summary>
    public int RetentionBytes
    {
        get => Has(Feature.Tiering) ? 3 * field : field;
    }

    /// <summary>The limits that the main topic is created with.</summary>
    public RetentionLimits Retention
    {
        get => field ?? (Has(Feature.Retention) ? new(_retention.HasBytes ? RetentionBytes : -1, _retention.Ms) : RetentionLimits.KeepAll);
        init;
    }

    /// <summary>The limits that the ledgers enforce, which differ only to plant a bug.</summary>
    public RetentionLimits ExpectedRetention
    {
        get => field ?? Retention;
        init;
    }

    /// <summary>The largest value. Runs with large segments need large values to fill them.</summary>
    public int MaxValueBytes => Math.Max(100, Shape.SegmentBytes / 80);

    /// <summary>The settings of every broker.</summary>
    public IReadOnlyDictionary<string, string> Settings =>
        Has(Feature.Tiering) ? _settings.Concat(_tierSettings).ToDictionary() : _settings;

    /// <summary>Whether the brokers acknowledge only what is on disk, so that all of them may lose power at once.</summary>
    public bool Syncs => _settings["barnabas.flush.on.ack"] == "true";

    /// <summary>Whether nodes lack disk space and file descriptors.</summary>
    public bool HasShortages { get; init; }

    /// <summary>Whether the brokers register schemas. Those have their own topic, which the mirror omits.</summary>
    public bool HasSchemas { get; init; }

    /// <summary>Whether the main topic requires a registered schema ID in each key.</summary>
    public bool ValidatesKeys => HasSchemas && !Has(Feature.Mirror);

    /// <summary>The bug to plant in the share groups.</summary>
    public ShareBug ShareBug { get; init; }

    /// <summary>The bug to plant in the writes.</summary>
    public StorageBug StorageBug { get; init; }

    /// <summary>The bug to plant in the mirror.</summary>
    public MirrorBug MirrorBug { get; init; }

    /// <summary>The topics of the workload, in the order of a planned promotion.</summary>
    public string[] Topics => Has(Feature.ScheduleTopic) ? [Schedule, WholeClusterWorld.Topic] : [WholeClusterWorld.Topic];

    public bool Has(Feature feature) => Features.HasFlag(feature);

    /// <inheritdoc/>
    public override string ToString() =>
        $"{Features}; {Kind}, segments of {Shape.SegmentBytes} bytes{(IsForced ? ", forced" : "")}{(HasShortages ? ", shortages" : "")}"
        + (Syncs ? ", synced" : "");
}
