using Barnabas.Base.Loops;
using Barnabas.Cluster.LogManagement;

namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Runs loops of one log directory where they are at home, or, while its disk is slow, on threads of its own, so that nobody else waits for
/// it. Decides for each turn anew. Immutable.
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
