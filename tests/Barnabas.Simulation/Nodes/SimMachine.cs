using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Broker.Node;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Compaction;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Nodes;

/// <summary>What a simulated process finds around it when it starts. Immutable; the parts belong to the world.</summary>
internal sealed record SimMachine
{
    /// <summary>Where the node keeps its logs.</summary>
    public const string DataPath = "/sim/data";

    public required SimClock Clock { get; init; }

    public required SimDisk Disk { get; init; }

    public required SimWire Wire { get; init; }

    public required SimLoops Loops { get; init; }

    public required Randomness Randomness { get; init; }

    public required BrokerConfig Config { get; init; }

    /// <summary>True for a node that says too early that it has stopped cleanly: a planted bug.</summary>
    public bool SaysTooEarlyThatItIsClean { get; init; }

    /// <summary>True for a node that opens its partitions before it may lead them, as one does that comes back into their replicas.</summary>
    public bool LeadsLate { get; init; }

    /// <summary>True for one of several nodes, whose controllers talk to one another.</summary>
    public bool HasPeers { get; init; }

    /// <summary>Puts something before a handler of the controller's listener: a planted bug.</summary>
    public Func<SimNode, IRequestHandler, IRequestHandler>? BeforeController { get; init; }

    /// <summary>
    /// Small, so that a short history rolls, snapshots and deletes. The cleaner has so little at once that a cleaning takes many turns, and so
    /// small a map that it may be full.
    /// </summary>
    public NodeShape Shape { get; init; } = new()
    {
        MetadataLog = _ => new MetadataLogConfig(SegmentBytes: 6_000, SnapshotAfterBytes: 5_000, RetentionBytes: 7_000),
        Cleaner = _ => new CleanerSettings(
            BackoffMs: 150, IoBytesPerSecond: 1 << 30, new CleaningMemory(MapBytes: 2_000, MapLoadFactor: 0.9, IoBytes: 1_024), Threads: 2),
    };
}
