using Barnabas.Compare.Workloads.Outages.Lab;

namespace Barnabas.Compare.Workloads.Outages;

/// <summary>What the node with the fault does before the fault.</summary>
internal enum VictimRole
{
    /// <summary>It leads a partition of each probe and coordinates their groups, but is not the active controller.</summary>
    Leader,

    /// <summary>Like a leader, it leads and coordinates, and it is the active controller.</summary>
    Controller,

    /// <summary>It only follows the partitions of the probes and their groups.</summary>
    Follower,
}

/// <summary>A fault of a cluster of three nodes. Immutable.</summary>
/// <param name="Name">The name of the workload.</param>
/// <param name="Title">The label in tables.</param>
/// <param name="Begin">Causes the fault, and returns how to end it.</param>
internal sealed record Outage(string Name, string Title, Func<LabCluster, ActiveFault> Begin)
{
    public VictimRole Role { get; init; }

    public BrokerSetup Setup { get; init; } =
        new("outage")
        {
            Nodes = 3,
            IsStarted = false,
            RunsAlone = true,
            HeapMiB = 1024,
            BarnabasSettings = "barnabas.insecure.allow.public=true",
        };

    /// <summary>Whether the metadata log is on a disk that has no fault.</summary>
    public bool HasMetadataDisk { get; init; }

    /// <summary>Whether the victim restarts with damaged files, after which the preferred leaders are elected repeatedly.</summary>
    public bool DamagesFiles { get; init; }

    /// <summary>False if the cluster is healthy, so that the doctor has no node to name.</summary>
    public bool IsFault { get; init; } = true;

    /// <summary>Whether all nodes have the fault, so that the doctor may name any of them.</summary>
    public bool AffectsAll { get; init; }

    /// <summary>Whether new clients connect repeatedly, because the fault may spare the established connections.</summary>
    public bool TriesNewClients { get; init; }

    /// <summary>The observation lasts at least this long, even if the clients are healthy.</summary>
    public int MinSeconds { get; init; } = 20;

    /// <summary>The observation ends after this time, even if the clients have not resumed.</summary>
    public int MaxSeconds { get; init; } = 90;
}

/// <summary>A fault that has begun. Immutable.</summary>
/// <param name="End">Ends the fault, after the observation. It is null for a fault that no operator needs to end.</param>
/// <param name="Activity">The observation continues at least until this task ends.</param>
internal sealed record ActiveFault(Action? End = null, Task? Activity = null)
{
    /// <summary>Returns what the fault itself has counted so far.</summary>
    public Func<(Metric, double)[]> Measure { get; init; } = () => [];
}
