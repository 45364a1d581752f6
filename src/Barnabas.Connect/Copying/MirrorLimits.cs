using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying;

/// <summary>The intervals of a mirror. Only tests change them. Immutable.</summary>
internal sealed record MirrorLimits : InstanceLimits
{
    /// <summary>How often group offsets are translated.</summary>
    public int GroupIntervalMs { get; init; } = 5000;

    /// <summary>How long a topic rests after a cluster has rejected it.</summary>
    public int TopicRetryMs { get; init; } = 30_000;

    /// <summary>How long a call to the source waits before the status reports an outage.</summary>
    public int SourceTimeoutMs { get; init; } = 10_000;

    /// <summary>The number of commits whose offsets each partition remembers, so that a translation needs no search.</summary>
    public int RecentCommits { get; init; } = 128;
}
