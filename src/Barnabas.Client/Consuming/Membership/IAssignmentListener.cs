using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>Applies a group's assignment changes, on the client's loop.</summary>
internal interface IAssignmentListener
{
    /// <summary>Adds partitions to the assignment.</summary>
    void Assign(IReadOnlyCollection<TopicPartition> partitions);

    /// <summary>Finishes the records in progress, commits, and calls <paramref name="released"/> within the rebalance timeout.</summary>
    void Revoke(IReadOnlyCollection<TopicPartition> partitions, Action released);

    /// <summary>Drops partitions that may already belong to other members, without committing.</summary>
    void Lose(IReadOnlyCollection<TopicPartition> partitions);

    /// <summary>Reports that the membership has failed permanently.</summary>
    void Fail(CallFailure failure);
}
