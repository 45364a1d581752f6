using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Assignors;
using Barnabas.Cluster.Groups.Share;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Tests the balance and stickiness of the share group assignor.</summary>
public sealed class SimpleAssignorTests
{
    private static readonly Uuid First = new(1, 1),
        Second = new(1, 2);

    [Fact]
    public void Assignment_stays_balanced_and_stable_while_members_come_and_go()
    {
        var random = new Random(1);
        for (var count = 1; count <= 12; count++)
        {
            var partitions = Partitions(First, count);
            var current = new List<ImmutableArray<TopicIdPartition>>();
            for (var step = 0; step < 60; step++)
            {
                current.RemoveAll(_ => random.Next(8) == 0);
                current.AddRange(Enumerable.Repeat(ImmutableArray<TopicIdPartition>.Empty, random.Next(1, 4)));
                current = Assign(current, partitions);

                var sharing = (current.Count + count - 1) / count;
                Assert.All(partitions, partition => Assert.Equal(sharing, current.Count(each => each.Contains(partition))));
                Assert.InRange(current.Max(each => each.Length) - current.Min(each => each.Length), 0, 1);
                Assert.DoesNotContain(current, each => each.IsEmpty);
                Assert.Equal(current.Select(each => each.ToList()), Assign(current, partitions).Select(each => each.ToList()));
            }
        }
    }

    [Fact]
    public void New_member_takes_only_its_share()
    {
        var partitions = Partitions(First, 12);
        var before = Assign(
            [
                [],
                [],
                [],
            ],
            partitions
        );
        var after = Assign([.. before, []], partitions);
        Assert.All(Enumerable.Range(0, 3), member => Assert.Subset(before[member].ToHashSet(), after[member].ToHashSet()));
    }

    [Fact]
    public void Members_get_only_subscribed_topics()
    {
        AssignedMember[] members = [new("a", null, null, [First], []), new("b", null, null, [First, Second], [])];
        var assigned = SimpleAssignor.Assign(members, [.. Partitions(First, 1), .. Partitions(Second, 2)]);
        Assert.Equal(Partitions(First, 1), assigned[0]);
        Assert.Equal([.. Partitions(First, 1), .. Partitions(Second, 2)], assigned[1].ToList());
    }

    private static List<TopicIdPartition> Partitions(Uuid topic, int count) =>
        [.. Enumerable.Range(0, count).Select(index => new TopicIdPartition(topic, index))];

    private static List<ImmutableArray<TopicIdPartition>> Assign(
        List<ImmutableArray<TopicIdPartition>> current,
        List<TopicIdPartition> partitions
    ) => [.. SimpleAssignor.Assign(current.ConvertAll(each => new AssignedMember("", null, null, [First], each)), partitions)];
}
