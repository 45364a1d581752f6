using Barnabas.Base.Seams;
using Barnabas.Client.Consuming.Assignors;

namespace Barnabas.Client.Tests.Consuming.Assignors;

public sealed class StickyAssignorTests
{
    [Fact]
    public void Balance_and_movement_are_no_worse_than_in_Java()
    {
        var worse = new List<string>();
        foreach (var group in RecordedGroup.All().Where(group => group.Fields[4] != "-"))
        {
            var (squares, moved) = Score(group.Group, new StickyAssignor().Assign(group.Group));
            var java = group.Fields[4].Split(' ').Select(int.Parse).ToArray();
            if (squares > java[0] || (squares == java[0] && moved > java[1]))
            {
                worse.Add($"{squares} {moved} for {group.Line[..group.Line.LastIndexOf('|')]}");
            }
        }

        Assert.True(worse.Count == 0, $"{worse.Count} groups are worse:\n{string.Join('\n', worse.Take(10))}");
    }

    [Fact]
    public void Every_partition_is_assigned_once_and_only_to_subscribers()
    {
        foreach (var group in RecordedGroup.All().Select(recorded => recorded.Group))
        {
            var assigned = new StickyAssignor().Assign(group);
            var read = group.Topics.Where(topic => group.Members.Any(member => member.Topics.Contains(topic.Key)));
            Assert.Equal(
                read.SelectMany(topic => topic.Value.Select((_, p) => new TopicPartition(topic.Key, p))).Order(),
                assigned.SelectMany(partitions => partitions).Order()
            );
            Assert.All(assigned.Zip(group.Members), pair => Assert.All(pair.First, at => Assert.Contains(at.Topic, pair.Second.Topics)));
        }
    }

    [Fact]
    public void Cooperative_assignor_withholds_owned_partitions_until_the_second_round()
    {
        foreach (var recorded in RecordedGroup.All())
        {
            var assignor = new CooperativeStickyAssignor();
            var group = recorded.Group;
            var first = assignor.Assign(group);
            for (var member = 0; member < first.Length; member++)
            {
                Assert.DoesNotContain(first[member], at =>
                    group.Members.Where((other, i) => i != member && other.Owned.Contains(at)).Any()
                );
            }

            var next = new AssignorInput(
                [.. group.Members.Zip(first, (member, owned) => member with { Owned = owned, Generation = 8 })],
                group.Topics
            );
            var second = assignor.Assign(next);
            Assert.All(first.Zip(second), pair => Assert.Empty(pair.First.Except(pair.Second)));
            Assert.Equal(Score(group, new StickyAssignor().Assign(group)).Squares, Score(group, second).Squares);
        }
    }

    [Fact]
    public void Assignment_does_not_depend_on_member_order()
    {
        var random = new Randomness(3);
        foreach (var group in RecordedGroup.All().Select(recorded => recorded.Group).Take(200))
        {
            int[] order = [.. Enumerable.Range(0, group.Members.Count).OrderBy(_ => random.NextUInt64())];
            var shuffled = new AssignorInput([.. order.Select(i => group.Members[i])], group.Topics);
            Assert.Equal(order.Select(i => new StickyAssignor().Assign(group)[i]), new StickyAssignor().Assign(shuffled));
        }
    }

    [Fact]
    public void Conflicting_claims_of_the_same_generation_are_both_ignored()
    {
        TopicPartition[] all = [new("t", 0), new("t", 1), new("t", 2), new("t", 3)];
        var group = new AssignorInput(
            [new("a", null, null, ["t"], all, 3), new("b", null, null, ["t"], all, 3)],
            new Dictionary<string, IReadOnlyList<IReadOnlyCollection<string>>>
            {
                ["t"] =
                [
                    [],
                    [],
                    [],
                    [],
                ],
            }
        );
        Assert.Equal([2, 2], new StickyAssignor().Assign(group).Select(partitions => partitions.Count));
        Assert.All(new CooperativeStickyAssignor().Assign(group), Assert.Empty);
    }

    /// <summary>Scores an assignment in the same way as AssignorJudge.java.</summary>
    private static (int Squares, int Moved) Score(AssignorInput group, List<TopicPartition>[] assigned)
    {
        var moved = 0;
        for (var i = 0; i < assigned.Length; i++)
        {
            var member = group.Members[i];
            moved += assigned[i]
                .Count(at =>
                    group.Members.Any(other => other.Owned.Contains(at))
                    && !(
                        member.Owned.Contains(at)
                        && !group.Members.Any(other => other.Generation > member.Generation && other.Owned.Contains(at))
                    )
                );
        }

        return (assigned.Sum(partitions => partitions.Count * partitions.Count), moved);
    }
}
