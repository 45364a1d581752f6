using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Assignors;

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
            var rackReplicas = new HashSet<(TopicIdPartition, string)>();
            var free = new List<TopicIdPartition>();
            foreach (var at in topics.SelectMany((count, t) => Enumerable.Range(0, count).Select(p => new TopicIdPartition(Id(t), p))))
            {
                free.Add(at);
                rackReplicas.Add((at, $"r{random.Next(2)}"));
            }

            var all = free.ToArray();
            var isEqual = random.Chance(0.3);
            var members = new List<AssignedMember>();
            for (var m = 1 + random.Next(4); m > 0; m--)
            {
                ImmutableArray<Uuid> subscriptions =
                [
                    .. Enumerable.Range(0, topics.Length).Where(_ => isEqual || random.Chance(0.7)).Select(Id),
                ];
                ImmutableArray<TopicIdPartition> owned = [.. free.Where(at => subscriptions.Contains(at.TopicId) && random.Chance(0.5))];
                free.RemoveAll(owned.Contains);
                members.Add(new AssignedMember($"m-{m}", null, random.Chance(0.7) ? $"r{random.Next(2)}" : null, subscriptions, owned));
            }

            var input = new AssignmentInput(members, id => topics[(int)id.Low - 1], (at, rack) => rackReplicas.Contains((at, rack)));
            var assigned = UniformAssignor.Instance.Assign(input);
            var actual = Score(input, at => Array.FindIndex(assigned, part => part.Contains(at)), all);
            Assert.Equal((i, Best(input, all)), (i, actual));
        }
    }

    private static (int Unevenness, int Moved, int CrossRack) Best(AssignmentInput input, TopicIdPartition[] all)
    {
        var owner = new int[all.Length];
        var best = (int.MaxValue, 0, 0);
        void Try(int at)
        {
            if (at == all.Length)
            {
                var score = Score(input, entry => owner[Array.IndexOf(all, entry)], all);
                best = score.CompareTo(best) < 0 ? score : best;
                return;
            }

            var subscribers = Enumerable.Range(0, input.Members.Count).Where(m => input.Members[m].Topics.Contains(all[at].TopicId));
            foreach (var subscriber in subscribers.DefaultIfEmpty(-1))
            {
                owner[at] = subscriber;
                Try(at + 1);
            }
        }

        Try(0);
        return best;
    }

    private static (int Unevenness, int Moved, int CrossRack) Score(
        AssignmentInput input,
        Func<TopicIdPartition, int> getOwner,
        TopicIdPartition[] all
    )
    {
        var owned = all.Select(at => (At: at, Owner: getOwner(at)))
            .Where(entry => entry.Owner >= 0)
            .Select(entry => (entry.At, Member: input.Members[entry.Owner]))
            .ToList();
        return (
            owned.GroupBy(entry => entry.Member.Id).Sum(entry => entry.Count() * entry.Count()) + (1_000 * (all.Length - owned.Count)),
            owned.Count(entry => !entry.Member.Current.Contains(entry.At)),
            owned.Count(entry => entry.Member.RackId is not { } rack || !input.HasReplicaIn(entry.At, rack))
        );
    }

    private static ImmutableArray<TopicIdPartition>[] Assign(int topics, int partitions, params ImmutableArray<TopicIdPartition>[] current)
    {
        ImmutableArray<Uuid> ids = [.. Enumerable.Range(0, topics).Select(Id)];
        var members = current.Select((owned, i) => new AssignedMember($"m-{i:d4}", null, null, ids, owned)).ToList();
        return UniformAssignor.Instance.Assign(new AssignmentInput(members, _ => partitions, (_, _) => false));
    }

    private static ImmutableArray<TopicIdPartition> All(int topics, int partitions) =>
        [.. Enumerable.Range(0, topics).SelectMany(t => Enumerable.Range(0, partitions).Select(p => new TopicIdPartition(Id(t), p)))];

    private static ImmutableArray<TopicIdPartition> Some(int from, int to) =>
        [.. Enumerable.Range(from, to - from).Select(p => new TopicIdPartition(Id(0), p))];

    private static Uuid Id(int topic) => new(1, (ulong)topic + 1);
}
