using System.Collections.Immutable;
using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Assignors;

/// <summary>
/// Splits each topic into one range per subscriber, in member order; the first members get any remainder. Partitions with the same index in
/// equally sized topics go to the same member. Stateless.
/// </summary>
public sealed class RangeAssignor : ConsumerAssignor
{
    public const string AssignorName = "range";

    public static readonly RangeAssignor Instance = new();

    private RangeAssignor() { }

    /// <inheritdoc/>
    public override string Name => AssignorName;

    /// <inheritdoc/>
    public override ImmutableArray<TopicIdPartition>[] Assign(AssignmentInput input)
    {
        var topics = new SortedDictionary<Uuid, List<int>>();
        foreach (var member in Enumerable.Range(0, input.Members.Count).OrderBy(i => input.Members[i], MemberOrder.Instance))
        {
            foreach (var topic in input.Members[member].Topics)
            {
                if (!topics.TryGetValue(topic, out var members))
                {
                    topics[topic] = members = [];
                }

                members.Add(member);
            }
        }

        var builders = new ImmutableArray<TopicIdPartition>.Builder[input.Members.Count];
        for (var i = 0; i < builders.Length; i++)
        {
            builders[i] = ImmutableArray.CreateBuilder<TopicIdPartition>();
        }

        foreach (var (topic, members) in topics)
        {
            var (perMember, remainder) = Math.DivRem(input.PartitionCount(topic), members.Count);
            var next = 0;
            for (var i = 0; i < members.Count; i++)
            {
                for (var end = next + perMember + (i < remainder ? 1 : 0); next < end; next++)
                {
                    builders[members[i]].Add(new TopicIdPartition(topic, next));
                }
            }
        }

        return Array.ConvertAll(builders, builder => builder.ToImmutable());
    }

    /// <summary>Orders static members by instance ID, then the other members by member ID.</summary>
    private sealed class MemberOrder : IComparer<AssignedMember>
    {
        public static readonly MemberOrder Instance = new();

        public int Compare(AssignedMember? x, AssignedMember? y) =>
            (x!.InstanceId, y!.InstanceId) switch
            {
                (null, null) => string.CompareOrdinal(x.Id, y.Id),
                (null, _) => 1,
                (_, null) => -1,
                var (first, second) => string.CompareOrdinal(first, second),
            };
    }
}
