using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Tiering.Catalogs;
using Barnabas.Cluster.Tiering.Downloads;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;

namespace Barnabas.Cluster.Tiering;

/// <summary>
/// The kinds of blocking work. Each has its own workers, so that slow uploads delay neither consumers nor local retention.
/// </summary>
public enum TierWork
{
    Upload,
    Read,
    ReadAhead,
    Maintenance,
    Periodic,
    Catalog,
    Audit,
    LocalDisk,
}

/// <summary>The operations that the metrics count.</summary>
public enum TierOperation
{
    Copy,
    Fetch,
    Delete,
    FollowerStart,
}

/// <summary>
/// Reads and writes <c>__remote_log_metadata</c>. Thread-safe; the callbacks run on any thread, with null or the failure.
/// </summary>
public interface IRemoteMetadata
{
    /// <summary>Whether the topic exists. The cluster's first upload creates it.</summary>
    bool Exists { get; }

    /// <summary>Returns a partition's segments, including all changes that were committed before this call.</summary>
    void Read(RemotePartition partition, Action<RemoteSegments, Exception?> done);

    /// <summary>Commits the states of segments of one partition. A failed write may still take effect, also in part.</summary>
    void Write(IReadOnlyList<RemoteSegment> segments, Action<Exception?> done);
}

/// <summary>Runs blocking work. Thread-safe.</summary>
public interface ITierWorkers
{
    /// <summary>
    /// Queues work that transfers this many bytes, for the quota. <paramref name="done"/> receives null or the exception on any thread,
    /// unless the broker has stopped.
    /// </summary>
    void Run(TierWork kind, long bytes, Action work, Action<Exception?> done);

    /// <summary>Gives the calling work time for a step that reads this many bytes, before the store is reported as stalled.</summary>
    void RenewDeadline(long bytes) { }
}

/// <summary>What the tiered replicas of a broker share. Immutable, and every member is thread-safe.</summary>
public sealed record TieringDependencies
{
    public required IRemoteMetadata Metadata { get; init; }

    public required ITierWorkers Workers { get; init; }

    public required SegmentObjects Objects { get; init; }

    public required IRemoteCache Cache { get; init; }

    /// <summary>The cache on disk, or null if the store is a directory.</summary>
    public required IDownloadCache? Downloads { get; init; }

    /// <summary>Throws unless the store belongs to this cluster, and all brokers share it. Blocks.</summary>
    public required Action VerifyStore { get; init; }

    /// <summary>Throws unless the store belongs to this cluster. Blocks.</summary>
    public required Action VerifyOwner { get; init; }

    /// <summary>Like <see cref="VerifyOwner"/>, but returns false if another cluster with the same ID is the owner.</summary>
    public required Func<bool> IsOwner { get; init; }

    /// <summary>Returns a number that changes when this cluster loses or regains the store, whose backups may then differ.</summary>
    public required Func<int> GetOwnershipVersion { get; init; }

    /// <summary>Returns <c>barnabas.tier.deleted.topic.retention.ms</c>.</summary>
    public required Func<long> GetDeletionDelayMs { get; init; }

    /// <summary>Returns <c>barnabas.tier.leader.recovery.timeout.ms</c>.</summary>
    public required Func<int> GetRecoveryTimeoutMs { get; init; }

    /// <summary>Returns <c>barnabas.tier.leader.recovery.enable</c>.</summary>
    public required Func<bool> RecoversLeaders { get; init; }

    /// <summary>Reports to the controller that an uncleanly elected leader has recovered.</summary>
    public required Action<Replica> OnLeaderRecovered { get; init; }

    /// <summary>Logs a warning.</summary>
    public required Action<string> Warn { get; init; }

    /// <summary>Makes earlier releases reject this broker's log directories. Blocks.</summary>
    public required Action MarkDirectories { get; init; }

    public required IClock Clock { get; init; }

    public required ICatalogStore Catalogs { get; init; }

    public required Func<Uuid> CreateRandomId { get; init; }

    /// <summary>Returns the wall-clock time in milliseconds, protected against jumps.</summary>
    public required Func<long> GetTrustedTimeMs { get; init; }

    /// <summary>Returns false if the broker may have been fenced, so that its metadata may be outdated.</summary>
    public required Func<bool> HasValidSession { get; init; }

    /// <inheritdoc cref="Tasks.LateObjectCleaner.Watch"/>
    public required Action<RemoteSegment, object> WatchAttempt { get; init; }

    /// <summary>Returns <c>remote.fetch.max.wait.ms</c>.</summary>
    public required Func<int> GetMaxFetchWaitMs { get; init; }

    public required ContainedFailures Failures { get; init; }

    /// <summary>Counts an operation, with its bytes and its failure.</summary>
    public required Action<RemotePartition, TierOperation, long, Exception?> Count { get; init; }

    /// <summary><c>remote.log.manager.task.interval.ms</c>.</summary>
    public required long TaskIntervalMs { get; init; }
}
