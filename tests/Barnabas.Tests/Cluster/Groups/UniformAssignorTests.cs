using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Assignors;
using Xunit;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks that the uniform assignor balances partitions and moves as few as possible.</summary>
public sealed class UniformAssignorTests
{
    [Fact]
    public void Excess_partitions_move_to_new_members()
    {
        var assigned = Assign(topics: 10, partitions: 100, All(10, 100), [], [], [], [], [], [], [], [], []);
        Assert.All(assigned, part => Assert.Equal(100, part.Length));
        Assert.Equal(1000, assigned.SelectMany(part => part).Distinct().Count());
        Assert.Equal(100, assigned[0].Intersect(All(10, 100)).Count());
    }

    [Fact]
    public void Extra_partition_stays_with_its_current_owner()
    {
        ImmutableArray<TopicIdPartition>[] before = [Some(0, 3), Some(3, 7), Some(7, 10)];
        Assert.Equal(before, Assign(topics: 1, partitions: 10, before));
        before = [Some(0, 3), Some(3, 6), Some(6, 10)];
        Assert.Equal(before, Assign(topics: 1, partitions: 10, before));
    }

    [Fact]
    public void Group_that_grows_to_a_thousand_members_stays_balanced()
    {
        var current = new List<ImmutableArray<TopicIdPartition>> { All(10, 1000) };
        foreach (var count in new[] { 7, 300, 1000 })
        {
            current.AddRange(Enumerable.Repeat(ImmutableArray<TopicIdPartition>.Empty, count - current.Count));
            var assigned = Assign(topics: 10, partitions: 1000, [.. current]);
            var kept = current.Zip(assigned, (before, after) => before.Intersect(after).Count()).Sum();
            Assert.InRange(assigned.Max(part => part.Length) - assigned.Min(part => part.Length), 0, 1);
            Assert.Equal(current.Zip(assigned, (before, after) => Math.Min(before.Length, after.Length)).Sum(), kept);
            current = [.. assigned];
        }
    }

    /// <summary>Enumerates all assignments of small groups, and compares them by balance, then by moves, then by rack matches.</summary>
    [Fact]
    public void Assignment_is_optimal_for_small_groups()
    {
        var random = new Randomness(848);
        for (var i = 0; i < 300; i++)
        {
            var topics = Enumerable.Range(0, 1 + random.Next(3)).Select(_ => 1 + random.Next(2)).ToArray();
            var near = new HashSet<(TopicIdPartition, string)>();
            var free = new List<TopicIdPartition>();
            foreach (var at in topics.SelectMany((count, t) => Enumerable.Range(0, count).Select(p => new TopicIdPartition(Id(t), p))))
            {
                free.Add(at);
                near.Add((at, $"r{random.Next(2)}"));
            }

            var all = free.ToArray();
            var isEqual = random.Chance(0.3);
            var members = new List<AssignedMember>();
            for (var m = 1 + random.Next(4); m > 0; m--)
            {
                ImmutableArray<Uuid> reads = [.. Enumerable.Range(0, topics.Length).Where(_ => isEqual || random.Chance(0.7)).Select(Id)];
                ImmutableArray<TopicIdPartition> had = [.. free.Where(at => reads.Contains(at.TopicId) && random.Chance(0.5))];
                free.RemoveAll(had.Contains);
                members.Add(new AssignedMember($"m-{m}", null, random.Chance(0.7) ? $"r{random.Next(2)}" : null, reads, had));
            }

            var input = new AssignmentInput(members, id => topics[(int)id.Low - 1], (at, rack) => near.Contains((at, rack)));
            var assigned = UniformAssignor.Instance.Assign(input);
            var ours = Weigh(input, at => Array.FindIndex(assigned, part => part.Contains(at)), all);
            Assert.Equal((i, Best(input, all)), (i, ours));
        }
    }

    private static (int Unevenness, int Moved, int Far) Best(AssignmentInput input, TopicIdPartition[] all)
    {
        var owner = new int[all.Length];
        var best = (int.MaxValue, 0, 0);
        void Try(int at)
        {
            if (at == all.Length)
            {
                var weight = Weigh(input, one => owner[Array.IndexOf(all, one)], all);
                best = weight.CompareTo(best) < 0 ? weight : best;
                return;
            }

            var readers = Enumerable.Range(0, input.Members.Count).Where(m => input.Members[m].Topics.Contains(all[at].TopicId));
            foreach (var reader in readers.DefaultIfEmpty(-1))
            {
                owner[at] = reader;
                Try(at + 1);
            }
        }

        Try(0);
        return best;
    }

    private static (int Unevenness, int Moved, int Far) Weigh(
        AssignmentInput input, Func<TopicIdPartition, int> ownerOf, TopicIdPartition[] all)
    {
        var owned = all.Select(at => (At: at, Owner: ownerOf(at))).Where(one => one.Owner >= 0)
            .Select(one => (one.At, Who: input.Members[one.Owner])).ToList();
        return (
            owned.GroupBy(one => one.Who.Id).Sum(one => one.Count() * one.Count()) + (1_000 * (all.Length - owned.Count)),
            owned.Count(one => !one.Who.Current.Contains(one.At)),
            owned.Count(one => one.Who.RackId is not { } rack || !input.HasReplicaIn(one.At, rack)));
    }

    private static ImmutableArray<TopicIdPartition>[] Assign(
        int topics, int partitions, params ImmutableArray<TopicIdPartition>[] current)
    {
        ImmutableArray<Uuid> ids = [.. Enumerable.Range(0, topics).Select(Id)];
        var members = current.Select((had, i) => new AssignedMember($"m-{i:d4}", null, null, ids, had)).ToList();
        return UniformAssignor.Instance.Assign(new AssignmentInput(members, _ => partitions, (_, _) => false));
    }

    private static ImmutableArray<TopicIdPartition> All(int topics, int partitions) =>
        [.. Enumerable.Range(0, topics).SelectMany(t => Enumerable.Range(0, partitions).Select(p => new TopicIdPartition(Id(t), p)))];

    private static ImmutableArray<TopicIdPartition> Some(int from, int to) =>
        [.. Enumerable.Range(from, to - from).Select(p => new TopicIdPartition(Id(0), p))];

    private static Uuid Id(int topic) => new(1, (ulong)topic + 1);
}
