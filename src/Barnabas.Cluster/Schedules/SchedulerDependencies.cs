using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Schedules.Releasing;
using Barnabas.Log;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules;

/// <summary>What the schedulers of one broker share. Immutable; any thread may call its members.</summary>
public sealed record SchedulerDependencies
{
    /// <summary>A loop that may block on the disk, for replays.</summary>
    public required Loop Replays { get; init; }

    /// <summary>A loop that may block on the disk, for the records to release or copy. A long replay does not delay it.</summary>
    public required Loop Reads { get; init; }

    public required ScheduleMemory Memory { get; init; }

    /// <summary>
    /// Returns the wall-clock time of a loop's current task as an <see cref="AgeClock"/> sees it, because a forward jump would release
    /// records early.
    /// </summary>
    public required Func<Loop, long> GetTrustedMs { get; init; }

    /// <summary>A random seed for the hashes of names.</summary>
    public required long NameSeed { get; init; }

    /// <summary>The time between two searches for a log prefix to delete, in milliseconds.</summary>
    public required long TrimIntervalMs { get; init; }

    /// <summary>Returns how long a segment stays after its last append, in milliseconds.</summary>
    public required Func<long> GetTrimDelayMs { get; init; }

    /// <summary>Returns the current metadata of a topic, or null if it does not exist or cannot receive released records.</summary>
    public required Func<string, ScheduleDestination?> FindDestination { get; init; }

    /// <summary>Returns the configuration that a partition's leader has applied, or null if this broker is not its leader.</summary>
    public required Func<Uuid, int, LogConfig?> FindLeaderConfig { get; init; }

    /// <summary>
    /// Copies a batch and appends it to a partition of a destination with acks=all. The callback receives the result on any thread.
    /// </summary>
    public required Action<ScheduleDestination, int, ReadOnlyMemory<byte>, Action<ErrorCode>> Send { get; init; }

    /// <summary>
    /// Finds the records that the source of a promoted target has released to a partition since a time. The callback receives their keys on
    /// any thread, or null if the partition's leader is unavailable.
    /// </summary>
    public required Action<ScheduleDestination, int, long, Action<IReadOnlySet<ScheduleKey>?>> FindMirroredReleases { get; init; }

    /// <summary>Allocates a producer ID. The callback runs on any thread.</summary>
    public required Action<Action<ErrorCode, long>> AllocateProducerId { get; init; }

    /// <summary>Reports a problem to the operator.</summary>
    public required Action<string> Report { get; init; }

    internal BatchPositionCache BatchPositions { get; } = new();
}
