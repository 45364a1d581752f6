using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions.DiskHealth;

namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Runs the loops of one log directory on their usual threads or, while the disk is slow, on dedicated threads, so that other loops do not
/// wait for it. The choice is made for each turn. Immutable.
/// </summary>
internal sealed class SlowDiskLoopHost(SlowDiskDetector detector, ILoopHost shared, ILoopHost dedicated) : ILoopHost
{
    /// <inheritdoc/>
    public bool RunsInline => !detector.IsSlow && shared.RunsInline;

    /// <inheritdoc/>
    public void Schedule(Loop loop) => (detector.IsSlow ? dedicated : shared).Schedule(loop);

    /// <inheritdoc/>
    public void DueChanged(Loop loop) => shared.DueChanged(loop);
}
