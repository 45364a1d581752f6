namespace Barnabas.Protocol.Mirroring;

/// <summary>The values of the topic key <c>barnabas.mirror.state</c>. The topic is read-only in every state but the last.</summary>
public enum MirrorState
{
    /// <summary>The leaders fetch from the source, unless the whole mirror is paused.</summary>
    Mirroring,

    /// <summary>The leaders do not fetch.</summary>
    Paused,

    /// <summary>The source's log does not continue the local log. The data is kept.</summary>
    Failed,

    /// <summary>The leaders truncate their logs for a failback.</summary>
    Truncating,

    /// <summary>The leaders have stopped fetching, and abort the open transactions.</summary>
    Promoting,

    /// <summary>The topic is writable.</summary>
    Promoted,
}
