namespace Barnabas.Client.Administering.Copying;

/// <summary>What an instance of a mirror, or one of its topics, is doing.</summary>
internal enum MirrorPhase
{
    Starting,
    Standby,
    Mirroring,

    /// <summary>The instance lost the source or the target, and retries.</summary>
    Retrying,

    /// <summary>The instance was shut down.</summary>
    Stopped,

    /// <summary>The instance or the topic stopped with an error that needs an operator.</summary>
    Failed,
}

/// <summary>The status of one topic.</summary>
/// <param name="Name">The name at the source.</param>
/// <param name="Target">The name at the target.</param>
/// <param name="Phase">Starting, mirroring, retrying or failed.</param>
/// <param name="Lag">The source offsets that are not copied, including transaction markers, or null if that is unknown.</param>
/// <param name="BehindMs">The time since the mirror last had every record of the source, or null if it never had.</param>
/// <param name="Note">Why the topic does not advance, or what is not copied.</param>
internal sealed record TopicStatus(
    string Name,
    string Target,
    MirrorPhase Phase,
    long? Lag = null,
    long? BehindMs = null,
    string? Note = null
);

/// <summary>Totals since the process started. They include only what the target has committed.</summary>
/// <param name="Records">The copied records.</param>
/// <param name="Bytes">The bytes of their keys, values and headers.</param>
/// <param name="Looped">The records that were left out because they have already passed the target.</param>
/// <param name="Commits">The transactions.</param>
internal record struct MirrorTotals(long Records, long Bytes, long Looped, long Commits)
{
    public readonly MirrorTotals Add(MirrorTotals other) =>
        new(Records + other.Records, Bytes + other.Bytes, Looped + other.Looped, Commits + other.Commits);
}

/// <summary>The status of a mirror. The active instance stores it in the state topic. Immutable.</summary>
internal sealed record CopyStatus
{
    public MirrorPhase Phase { get; init; }

    /// <summary>The host name and process ID of the instance.</summary>
    public string Instance { get; init; } = "";

    /// <summary>The bootstrap servers of the source.</summary>
    public string Source { get; init; } = "";

    /// <summary>The value of the key <c>topics</c>.</summary>
    public string Patterns { get; init; } = "";

    public IReadOnlyList<TopicStatus> Topics { get; init; } = [];

    /// <summary>When <see cref="Topics"/> was last known to be accurate, in Unix milliseconds.</summary>
    public long MeasuredMs { get; init; }

    /// <summary>When the last complete translation of group offsets began, in Unix milliseconds, or null.</summary>
    public long? GroupsSyncedMs { get; init; }

    /// <summary>Why the last translation was incomplete, or null.</summary>
    public string? GroupsError { get; init; }

    /// <summary>The latest error. It remains after the mirror has recovered.</summary>
    public string? LastError { get; init; }

    /// <summary>When <see cref="LastError"/> occurred, in Unix milliseconds.</summary>
    public long? LastErrorMs { get; init; }

    public MirrorTotals Totals { get; init; }

    /// <summary>The failures after which this process has tried again.</summary>
    public long Retries { get; init; }

    /// <summary>Returns the topics as of now. While the mirror cannot measure its lag, the time behind grows.</summary>
    /// <param name="nowMs">The current time in Unix milliseconds.</param>
    /// <param name="staleMs">The age at which the measurement no longer counts as current.</param>
    public IEnumerable<TopicStatus> GetTopics(long nowMs, long staleMs = 30_000) =>
        Math.Max(0, nowMs - MeasuredMs) is var ageMs && Phase == MirrorPhase.Mirroring && ageMs < staleMs
            ? Topics
            : Topics.Select(topic =>
                topic with
                {
                    Phase =
                        topic.Phase == MirrorPhase.Failed
                            ? topic.Phase
                            : Phase switch
                            {
                                MirrorPhase.Mirroring => MirrorPhase.Retrying,
                                MirrorPhase.Failed => MirrorPhase.Stopped,
                                _ => Phase,
                            },
                    Lag = null,
                    BehindMs = topic.BehindMs + ageMs,
                }
            );
}
