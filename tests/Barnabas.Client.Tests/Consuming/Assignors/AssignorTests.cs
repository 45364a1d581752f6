using Barnabas.Client.Consuming.Assignors;

namespace Barnabas.Client.Tests.Consuming.Assignors;

public sealed class AssignorTests
{
    [Fact]
    public void Range_assignor_matches_Java() => AssertSame(new RangeAssignor(), 2);

    [Fact]
    public void Round_robin_assignor_matches_Java() => AssertSame(new RoundRobinAssignor(), 3);

    [Fact]
    public void Range_splits_ten_partitions_over_three_members()
    {
        var group = Group([("t", 10)], ("C1", ["t"]), ("C2", ["t"]), ("C3", ["t"]));
        Assert.Equal(["t0 t1 t2 t3", "t4 t5 t6", "t7 t8 t9"], Assign(new RangeAssignor(), group));
    }

    [Fact]
    public void Round_robin_splits_two_topics_over_three_members()
    {
        string[] both = ["t0p", "t1p"];
        var group = Group([("t0p", 3), ("t1p", 3)], ("C0", both), ("C1", both), ("C2", both));
        Assert.Equal(["t0p0 t1p0", "t0p1 t1p1", "t0p2 t1p2"], Assign(new RoundRobinAssignor(), group));
    }

    [Fact]
    public void Round_robin_respects_different_subscriptions()
    {
        var group = Group([("t0p", 1), ("t1p", 2), ("t2p", 3)], ("C0", ["t0p"]), ("C1", ["t0p", "t1p"]), ("C2", ["t0p", "t1p", "t2p"]));
        Assert.Equal(["t0p0", "t1p0", "t1p1 t2p0 t2p1 t2p2"], Assign(new RoundRobinAssignor(), group));
    }

    [Fact]
    public void Topics_that_the_leader_does_not_subscribe_to_are_assigned()
    {
        var group = Group([("a", 2), ("b", 2)], ("leader", ["a"]), ("other", ["b"]));
        Assert.All<Assignor>(
            [new RangeAssignor(), new RoundRobinAssignor(), new StickyAssignor(), new CooperativeStickyAssignor()],
            assignor => Assert.Equal(["a0 a1", "b0 b1"], Assign(assignor, group))
        );
    }

    private static AssignorInput Group((string Name, int Partitions)[] topics, params (string Id, string[] Topics)[] members) =>
        new(
            [.. members.Select(member => new GroupMember(member.Id, null, null, member.Topics, [], -1))],
            topics.ToDictionary(
                topic => topic.Name,
                topic =>
                    (IReadOnlyList<IReadOnlyCollection<string>>)[.. Enumerable.Repeat<IReadOnlyCollection<string>>([], topic.Partitions)]
            )
        );

    private static IEnumerable<string> Assign(Assignor assignor, AssignorInput group) =>
        assignor
            .Assign(group)
            .Select(partitions => string.Join(' ', partitions.Select(partition => partition.Topic + partition.Partition)));

    private static void AssertSame(Assignor assignor, int field)
    {
        var mismatches = RecordedGroup
            .All()
            .Where(group => group.Format(assignor.Assign(group.Group)) != group.Fields[field])
            .Select(group => $"{group.Line[..group.Line.LastIndexOf('|')]}\n   {group.Format(assignor.Assign(group.Group))}")
            .ToList();
        Assert.True(mismatches.Count == 0, $"{mismatches.Count} groups differ:\n{string.Join('\n', mismatches.Take(10))}");
    }
}
