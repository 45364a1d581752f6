using Barnabas.Base.Loops;
using Barnabas.Cluster.LogManagement;

namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Runs the loops of one log directory on their usual threads or, while the disk is slow, on dedicated threads, so that other loops do not
/// wait for it. The choice is made for each turn. Immutable.
/// </summary>
internal sealed class DiskPaceHost(DirectoryPace pace, ILoopHost home, ILoopHost own) : ILoopHost
{
    /// <inheritdoc/>
    public bool RunsInline => !pace.IsSlow && home.RunsInline;

    /// <inheritdoc/>
    public void Schedule(Loop loop) => (pace.IsSlow ? own : home).Schedule(loop);

    /// <inheritdoc/>
    public void DueChanged(Loop loop) => home.DueChanged(loop);
}
