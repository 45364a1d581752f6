using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.LogManagement.Moves;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;

namespace Barnabas.Cluster.LogManagement;

/// <summary>The dependencies of <see cref="LocalReplicas"/>.</summary>
public sealed record LocalReplicasDependencies
{
    public required int NodeId { get; init; }

    /// <summary>The ID with which this process registers.</summary>
    public Uuid IncarnationId { get; init; }

    /// <summary>A loop on the background pool, because renaming and truncating logs blocks.</summary>
    public required Loop Loop { get; init; }

    /// <summary>
    /// A separate loop that removes deleted partitions' files. Removal can take minutes and must not delay leader changes.
    /// </summary>
    public required Loop Removals { get; init; }

    /// <summary>A loop that may block, which creates the logs of metadata changes with few new partitions.</summary>
    public required Loop SmallCreations { get; init; }

    /// <summary>A loop that may block for seconds, which creates the logs of all other changes.</summary>
    public required Loop LargeCreations { get; init; }

    /// <summary>The log directories.</summary>
    public required ReplicaDirectories Directories { get; init; }

    /// <summary>Moves replicas between directories.</summary>
    public required ReplicaMoves Moves { get; init; }

    /// <summary>Reports replicas whose directory differs from the metadata to the controller. Called on <see cref="Loop"/>.</summary>
    public Action<IReadOnlyList<ReplicaAssignment>> Assign { get; init; } = _ => { };

    /// <summary>Returns the effective configuration of a topic.</summary>
    public required Func<MetadataImage, string, LogConfig> GetConfig { get; init; }

    /// <summary>Returns the effective <c>unclean.leader.election.enable</c> of a topic.</summary>
    public Func<MetadataImage, string, bool> AllowsUncleanElection { get; init; } = (_, _) => false;

    /// <summary>Generates the names of stray and deleted directories. Owned by the loop.</summary>
    public required Randomness Randomness { get; init; }

    /// <summary>Reports a message to the operator.</summary>
    public required Action<string> Report { get; init; }
}
