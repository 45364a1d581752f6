namespace Barnabas.Cluster.Partitions;

/// <summary>What is known about the repair of a replica, if it is damaged.</summary>
internal enum RepairOutlook
{
    /// <summary>Another copy may have the damaged records.</summary>
    Expected,

    /// <summary>Only a copy of the leader's whole log helps, and that log has been verified.</summary>
    NeedsCopy,

    /// <summary>Several attempts have failed.</summary>
    Doubtful,
}
