using Barnabas.Log.Copying;
using Barnabas.Simulation.Nodes;

namespace Barnabas.Simulation.Clusters;

/// <summary>The storage and the memory of each host of a cluster. Immutable.</summary>
internal sealed record HostShape
{
    /// <summary>The segment size of every topic.</summary>
    public int SegmentBytes { get; init; } = ClusterHost.SegmentBytes;

    /// <summary>The log directories. The first one has the metadata log.</summary>
    public string[] Directories { get; init; } = [SimEnvironment.DataPath];

    /// <summary>The bytes that a move between the directories copies in one step.</summary>
    public int MoveChunkBytes { get; init; } = LogCopy.DefaultChunkBytes;

    public long MemoryBytes { get; init; }
}
