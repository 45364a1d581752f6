using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>A bug planted in the disks of a cluster that syncs.</summary>
internal enum DurabilityBug
{
    None,

    /// <summary>A recovery reads the pages that a failed sync has left in the page cache, and takes them for durable.</summary>
    RecoveryTrustsPageCache,

    /// <summary>The segments of <c>__transaction_state</c> are not synced, although those of a topic are.</summary>
    TransactionStateNotSynced,
}

/// <summary>Plants the <see cref="DurabilityBug"/> bugs. Stateless.</summary>
internal static class DurabilityBugs
{
    /// <summary>Plants a bug in a disk.</summary>
    public static void Prepare(DurabilityBug bug, SimDisk disk)
    {
        disk.KeepsCachedPages = bug == DurabilityBug.RecoveryTrustsPageCache;
        disk.SkipsSync = path =>
            bug == DurabilityBug.TransactionStateNotSynced
            && path.Contains("/__transaction_state-", StringComparison.Ordinal)
            && path.EndsWith(".log", StringComparison.Ordinal);
    }
}
