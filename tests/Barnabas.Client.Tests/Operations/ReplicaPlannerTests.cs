using Barnabas.Operations.ReplicaBalancing;

namespace Barnabas.Client.Tests.Operations;

public sealed class ReplicaPlannerTests(ITestOutputHelper output)
{
    private const long MiB = 1 << 20;

    [Fact]
    [Trait("Category", "Slow")]
    public void Rebalance_of_1000_generated_clusters_is_rack_safe_even_and_within_10_percent_of_the_fewest_moves()
    {
        var (totalMoves, totalBound, withinOne) = (0, 0, 0);
        for (var seed = 0; seed < 1000; seed++)
        {
            var (brokers, partitions) = Generate(new Random(seed));
            var plan = new ReplicaPlanner(brokers, BalanceGoal.EvenCounts).Plan(partitions);
            var (bestCounts, bound) = MinimumMoves.Solve(brokers, partitions);
            var (counts, moves) = (Sum(brokers, plan, _ => 1).Select(count => (int)count).Order(), CountMoves(partitions, plan));
            AssertSpread(brokers, partitions, plan, seed);
            Assert.True(counts.SequenceEqual(bestCounts), $"seed {seed}: {string.Join(' ', counts)}, not {string.Join(' ', bestCounts)}");
            Assert.True(moves >= bound && moves * 10 <= bound * 11, $"seed {seed}: {moves} moves, where {bound} suffice");

            // Equal replica counts can always be shared out equally if every partition has the same number of replicas.
            var leaders = Sum(brokers, [.. plan.Select(replicas => replicas[..1])], _ => 1);
            Assert.True(
                bestCounts[^1] > bestCounts[0] + 1
                    || partitions.DistinctBy(each => each.ReplicationFactor).Count() > 1
                    || leaders.Max() <= leaders.Min() + 1,
                $"seed {seed}: leaders {string.Join(' ', leaders)}"
            );
            Assert.Equal(plan, new ReplicaPlanner(brokers, BalanceGoal.EvenCounts).Plan(Apply(partitions, plan)));
            (totalMoves, totalBound, withinOne) = (
                totalMoves + moves,
                totalBound + bound,
                withinOne + (bestCounts[^1] <= bestCounts[0] + 1 ? 1 : 0)
            );
        }

        output.WriteLine(
            $"{totalMoves} moves for a lower bound of {totalBound}; the racks of {withinOne} clusters allow counts within one"
        );
        Assert.InRange(withinOne, 500, 950);
    }

    [Fact]
    public void Required_moves_leave_all_other_replicas_and_leaders_in_place()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var (brokers, partitions) = Generate(new Random(seed));
            partitions = partitions.ConvertAll(each =>
                each with
                {
                    ReplicationFactor = 1 + ((seed + each.Name.Topic[^1]) % brokers.Count),
                }
            );
            foreach (var (partition, replicas) in partitions.Zip(new ReplicaPlanner(brokers, BalanceGoal.RequiredMoves).Plan(partitions)))
            {
                var staying = partition.Replicas.Intersect(brokers.Select(broker => broker.Id)).ToList();
                Assert.Equal(partition.ReplicationFactor, replicas.Intersect(brokers.Select(broker => broker.Id)).Count());
                Assert.Equal(Math.Min(staying.Count, replicas.Length), replicas.Intersect(staying).Count());
                Assert.True(!replicas.Contains(partition.Replicas[0]) || replicas[0] == partition.Replicas[0]);
            }
        }
    }

    [Fact]
    public void Cordoned_broker_receives_no_replica()
    {
        var partitions = CreatePartitions(12, i => [1], _ => 0);
        var plan = new ReplicaPlanner([new(1, null), new(2, null, AcceptsReplicas: false), new(3, null)], BalanceGoal.EvenCounts).Plan(
            partitions
        );
        Assert.Equal([1, 3], plan.Select(replicas => replicas[0]).Distinct().Order());
    }

    [Fact]
    public void New_broker_receives_its_share_of_the_bytes_and_of_each_topic_without_extra_moves()
    {
        PlannedBroker[] brokers = [new(1, null), new(2, null), new(3, null), new(4, null)];
        var partitions = CreatePartitions(120, i => [1 + (i % 3)], i => i % 40 * 100 * MiB);
        var plan = new ReplicaPlanner(brokers, BalanceGoal.EvenCounts).Plan(partitions);
        Assert.Equal(30, CountMoves(partitions, plan));
        AssertBytesWithin10Percent(brokers, partitions, plan);
        Assert.All(plan.Chunk(40), topic => Assert.InRange(topic.Count(replicas => replicas[0] == 4), 8, 12));
    }

    [Fact]
    public void Uneven_bytes_with_even_counts_are_swapped_only_on_request()
    {
        PlannedBroker[] brokers = [new(1, null), new(2, null), new(3, null)];
        var partitions = CreatePartitions(90, i => [1 + (i % 3)], i => (i % 3 == 0 ? 1000 + i : i) * MiB);
        Assert.Equal(0, CountMoves(partitions, new ReplicaPlanner(brokers, BalanceGoal.EvenCounts).Plan(partitions)));
        var plan = new ReplicaPlanner(brokers, BalanceGoal.EvenBytes).Plan(partitions);
        Assert.Equal([30, 30, 30], Sum(brokers, plan, _ => 1));
        AssertBytesWithin10Percent(brokers, partitions, plan);
        Assert.InRange(CountMoves(partitions, plan), 1, 44);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Cluster_of_20000_partitions_grows_from_24_to_30_brokers_with_the_fewest_moves()
    {
        var random = new Random(1);
        PlannedBroker[] brokers = [.. Enumerable.Range(0, 30).Select(id => new PlannedBroker(id, $"rack{id % 3}"))];
        var partitions = CreatePartitions(20_000, i => [i % 24, (i + 1) % 24, (i + 2) % 24], _ => random.Next(2000) * MiB);
        var plan = new ReplicaPlanner(brokers, BalanceGoal.EvenCounts).Plan(partitions);
        Assert.All(Sum(brokers, plan, _ => 1), count => Assert.Equal(2000, count));
        Assert.InRange(CountMoves(partitions, plan), 12_000, 13_200);
        AssertBytesWithin10Percent(brokers, partitions, plan);
    }

    // Clusters with and without racks, with new, empty and removed brokers, skewed placements that ignore the racks, and skewed sizes.
    private static (List<PlannedBroker> Brokers, List<PlannedPartition> Partitions) Generate(Random random)
    {
        var (count, racks, areRacksEqual) = (random.Next(2, 11), random.Next(0, 5), random.Next(2) == 0);
        var brokers = Enumerable
            .Range(0, count)
            .Select(i => new PlannedBroker(10 + i, racks == 0 ? null : $"rack{(areRacksEqual ? i % racks : random.Next(racks))}"))
            .ToList();
        var holders = Enumerable
            .Range(10 - random.Next(2), random.Next(2, count + 1))
            .Select(id => (Id: id, Weight: random.Next(1, 5)))
            .ToList();
        var partitions = new List<PlannedPartition>();
        for (var topic = random.Next(1, 6); topic > 0; topic--)
        {
            var (factor, scale) = (random.Next(1, Math.Min(holders.Count, 5) + 1), 1L << random.Next(34));
            partitions.AddRange(
                Enumerable
                    .Range(0, random.Next(1, 16))
                    .Select(number => new PlannedPartition(
                        new($"t{topic}", number),
                        [.. holders.OrderBy(each => random.NextDouble() * each.Weight).Take(factor).Select(each => each.Id)],
                        factor,
                        random.NextInt64(scale)
                    ))
            );
        }

        return (brokers, partitions);
    }

    private static List<PlannedPartition> CreatePartitions(int count, Func<int, int[]> getReplicas, Func<int, long> getSize) =>
        [
            .. Enumerable
                .Range(0, count)
                .Select(i => new PlannedPartition(new($"t{i / 40}", i % 40), getReplicas(i), getReplicas(i).Length, getSize(i))),
        ];

    private static List<PlannedPartition> Apply(List<PlannedPartition> partitions, int[][] plan) =>
        [.. partitions.Zip(plan, (partition, replicas) => partition with { Replicas = replicas })];

    private static int CountMoves(List<PlannedPartition> partitions, int[][] plan) =>
        partitions.Zip(plan, (partition, replicas) => replicas.Except(partition.Replicas).Count()).Sum();

    private static long[] Sum(IEnumerable<PlannedBroker> brokers, int[][] plan, Func<int, long> weigh) =>
        [.. brokers.Select(broker => plan.Index().Where(each => each.Item.Contains(broker.Id)).Sum(each => weigh(each.Index)))];

    private static void AssertBytesWithin10Percent(PlannedBroker[] brokers, List<PlannedPartition> partitions, int[][] plan)
    {
        var bytes = Sum(brokers, plan, i => partitions[i].SizeBytes);
        Assert.All(bytes, each => Assert.InRange(each, bytes.Average() * 0.9, bytes.Average() * 1.1));
    }

    // No rack has two replicas more than another rack that still has a free broker.
    private static void AssertSpread(List<PlannedBroker> brokers, List<PlannedPartition> partitions, int[][] plan, int seed)
    {
        foreach (var (partition, replicas) in partitions.Zip(plan))
        {
            var racks = brokers
                .GroupBy(broker => broker.Rack)
                .Select(rack => (Used: rack.Count(broker => replicas.Contains(broker.Id)), Size: rack.Count()))
                .ToList();
            Assert.Equal((partition.ReplicationFactor, partition.ReplicationFactor), (replicas.Length, racks.Sum(rack => rack.Used)));
            Assert.True(
                racks.TrueForAll(rack => rack.Used == rack.Size || rack.Used + 1 >= racks.Max(other => other.Used)),
                $"seed {seed}"
            );
        }
    }
}
