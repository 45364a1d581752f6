using System.Collections.Immutable;
using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Assignors;

/// <summary>A member as input to an assignor. Immutable.</summary>
/// <param name="Id">The member ID.</param>
/// <param name="InstanceId">The instance ID of a static member, or null.</param>
/// <param name="RackId">The member's rack, or null.</param>
/// <param name="Topics">The sorted IDs of the existing topics that it subscribes to.</param>
/// <param name="Current">Its previous target assignment, sorted.</param>
public sealed record AssignedMember(
    string Id,
    string? InstanceId,
    string? RackId,
    ImmutableArray<Uuid> Topics,
    ImmutableArray<TopicIdPartition> Current
);

/// <summary>The input to an assignor. Immutable.</summary>
/// <param name="Members">The members, ordered by ID.</param>
/// <param name="PartitionCount">Returns a topic's partition count.</param>
/// <param name="HasReplicaIn">Returns whether a partition has a replica in a rack.</param>
public sealed record AssignmentInput(
    IReadOnlyList<AssignedMember> Members,
    Func<Uuid, int> PartitionCount,
    Func<TopicIdPartition, string, bool> HasReplicaIn
);

/// <summary>Assigns partitions to the members of a group. Stateless and deterministic.</summary>
public abstract class ConsumerAssignor
{
    /// <summary>The name that clients and configuration use.</summary>
    public abstract string Name { get; }

    /// <summary>Returns each member's sorted partitions, in member order.</summary>
    public abstract ImmutableArray<TopicIdPartition>[] Assign(AssignmentInput input);

    /// <summary>Returns the assignor with this name, or null.</summary>
    public static ConsumerAssignor? Find(string name) =>
        name switch
        {
            RangeAssignor.AssignorName => RangeAssignor.Instance,
            UniformAssignor.AssignorName => UniformAssignor.Instance,
            _ => null,
        };
}
