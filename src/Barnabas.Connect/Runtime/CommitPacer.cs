namespace Barnabas.Connect.Runtime;

/// <summary>
/// Leaves a connector time to read after each commit. If a commit takes longer than the commit interval, the next would otherwise be due
/// immediately, and contain only one unit of work. Owned by a committer; any thread may read it.
/// </summary>
internal sealed class CommitPacer
{
    // A commit that has waited for a failover must not delay the following records for as long again.
    private const long MaxPauseMs = 1000;

    private long _startedMs = long.MinValue / 2,
        _pauseEndsMs = long.MinValue / 2;

    /// <summary>The tick count at the start of the latest commit.</summary>
    public long StartedMs => Volatile.Read(ref _startedMs);

    /// <summary>The tick count at which the connector has had as much time to read as the latest commit took, but at most 1 s.</summary>
    public long PauseEndsMs => Volatile.Read(ref _pauseEndsMs);

    public void Start(long nowMs) => Volatile.Write(ref _startedMs, nowMs);

    public void End(long nowMs) => Volatile.Write(ref _pauseEndsMs, nowMs + Math.Min(nowMs - _startedMs, MaxPauseMs));
}
