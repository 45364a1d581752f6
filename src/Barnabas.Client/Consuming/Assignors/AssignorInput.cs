namespace Barnabas.Client.Consuming.Assignors;

/// <summary>A member's subscription, as the group leader sees it. Immutable.</summary>
/// <param name="Id">The member ID.</param>
/// <param name="InstanceId">The instance ID of a static member, or null.</param>
/// <param name="Rack">The member's rack, or null.</param>
/// <param name="Topics">The subscribed topics.</param>
/// <param name="Owned">The partitions that the member claims to own.</param>
/// <param name="Generation">The generation in which they were assigned, or -1.</param>
internal sealed record GroupMember(
    string Id,
    string? InstanceId,
    string? Rack,
    IReadOnlyList<string> Topics,
    IReadOnlyList<TopicPartition> Owned,
    int Generation
);

/// <summary>The input of an assignor. Immutable.</summary>
/// <param name="Members">The members, in any order.</param>
/// <param name="Topics">For each existing topic, the replica racks of each partition. Unknown topics are omitted and stay
/// unassigned.</param>
internal sealed record AssignorInput(
    IReadOnlyList<GroupMember> Members,
    IReadOnlyDictionary<string, IReadOnlyList<IReadOnlyCollection<string>>> Topics
)
{
    /// <summary>Returns the member indexes in Kafka's order: static members by instance ID, then the others by member ID.</summary>
    public int[] GetMemberOrder()
    {
        int[] order = [.. Enumerable.Range(0, Members.Count)];
        Array.Sort(order, (a, b) => Compare(Members[a], Members[b]));
        return order;
    }

    private static int Compare(GroupMember left, GroupMember right) =>
        (left.InstanceId, right.InstanceId) switch
        {
            (null, null) => string.CompareOrdinal(left.Id, right.Id),
            (null, _) => 1,
            (_, null) => -1,
            var (a, b) => string.CompareOrdinal(a, b),
        };
}
