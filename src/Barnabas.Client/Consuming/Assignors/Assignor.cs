namespace Barnabas.Client.Consuming.Assignors;

/// <summary>
/// Computes the assignment of a classic group when this client is the group leader. The result does not depend on the order of the members.
/// Stateless.
/// </summary>
internal abstract class Assignor
{
    /// <summary>The protocol name, which is the same in all Kafka clients.</summary>
    public abstract string Name { get; }

    /// <summary>Whether members keep their partitions during a rebalance.</summary>
    public virtual bool IsCooperative => false;

    /// <summary>Returns the user data for this member's subscription, or null.</summary>
    public virtual byte[]? WriteUserData(IReadOnlyList<TopicPartition> owned, int generation) => null;

    /// <summary>Returns the member, updated with the ownership that its user data reports.</summary>
    public virtual GroupMember ReadUserData(GroupMember member, ReadOnlyMemory<byte>? userData) => member;

    /// <summary>Returns the partitions of each member, indexed like the members.</summary>
    public abstract List<TopicPartition>[] Assign(AssignorInput group);
}
