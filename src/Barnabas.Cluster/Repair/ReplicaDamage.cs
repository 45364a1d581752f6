using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Repair;

namespace Barnabas.Cluster.Repair;

/// <summary>The state of a repair after its latest attempt.</summary>
public enum RepairState
{
    /// <summary>The damaged segments are being replaced.</summary>
    Repairing,

    /// <summary>The replica copies the leader's whole log.</summary>
    Copying,

    /// <summary>No reachable replica, and no tiered copy, is intact.</summary>
    NoIntactCopy,

    /// <summary>A broker of Kafka or version 0.2.0 may have an intact copy, but this broker's principal may not read the topic.</summary>
    Denied,

    /// <summary>The replica needs a new copy, but still leads or is in the ISR.</summary>
    AwaitsController,

    /// <summary>The disk has no space for the replacement above its reserve.</summary>
    NoSpace,

    /// <summary><c>barnabas.healing.enable</c> is false.</summary>
    Disabled,

    /// <summary>The replica needs a new copy, but its broker has registered below metadata version 3.7-IV2.</summary>
    OldMetadataVersion,
}

/// <summary>A damaged replica. Immutable.</summary>
/// <param name="Replica">The replica.</param>
/// <param name="First">Its first damaged range.</param>
/// <param name="State">The state of its repair.</param>
public sealed record ReplicaDamage(Replica Replica, DamagedRange First, RepairState State)
{
    private const string NoIntactCopySection = "'When no copy is intact' in docs/reference/disk-recovery.md";

    /// <summary>The size that the ISR must keep if the replica asks to leave it for a new copy; otherwise 0.</summary>
    public int MinIsrForCopy { get; init; }

    /// <summary>The command that copies a read-only topic from another cluster again, or null. Such a topic cannot be trimmed.</summary>
    public string? CopyCommand { get; init; }

    /// <summary>What the operator must do, or null if the repair needs no help.</summary>
    public string? Advice =>
        State switch
        {
            RepairState.NoIntactCopy when CopyCommand is not null =>
                $"start all replicas, or copy the topic from its source again with '{CopyCommand}'; see {NoIntactCopySection}",
            RepairState.NoIntactCopy => $"follow {NoIntactCopySection}",
            RepairState.Denied => "grant the brokers' principal READ on the topic",
            RepairState.OldMetadataVersion => "raise metadata.version to 3.7-IV2 or later, and restart this replica's broker",
            RepairState.AwaitsController => "follow 'When a damaged replica cannot leave the ISR' in docs/reference/disk-recovery.md",
            RepairState.NoSpace when CopyCommand is not null || Replica.State.Config.Cleanup == CleanupPolicy.Compact =>
                "free some disk space",
            RepairState.NoSpace => "free some disk space, or delete old records with 'barnabas topic trim'",
            RepairState.Disabled => "set barnabas.healing.enable=true",
            _ => null,
        };
}
