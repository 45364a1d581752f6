using Barnabas.Base.Seams;
using Barnabas.Client.Partitioners;

namespace Barnabas.Client.Tests.Partitioners;

public sealed class KeylessPartitionerTests
{
    [Fact]
    public void Sticky_fills_a_batch_before_switching_partitions()
    {
        var partition = new KeylessPartitioner(KeylessSpread.Sticky, 1000, new Randomness(1));
        var runs = new List<(int Partition, int Count)>();
        for (var i = 0; i < 10_000; i++)
        {
            var next = partition.Next(new long[8]);
            partition.OnAppended(100);
            if (runs.Count > 0 && runs[^1].Partition == next)
            {
                runs[^1] = (next, runs[^1].Count + 1);
            }
            else
            {
                runs.Add((next, 1));
            }
        }

        Assert.All(runs, run => Assert.Equal(0, run.Count % 10));
        var loads = runs.GroupBy(run => run.Partition).Select(group => group.Sum(run => run.Count)).ToList();
        Assert.Equal(8, loads.Count);
        Assert.All(loads, load => Assert.InRange(load, 900, 1600));
    }

    [Fact]
    public void Sticky_immediately_leaves_a_partition_without_a_leader()
    {
        var partition = new KeylessPartitioner(KeylessSpread.Sticky, 1000, new Randomness(2));
        var first = partition.Next([0, 0]);
        Assert.Equal(1 - first, partition.Next(first == 0 ? [-1, 0] : [0, -1]));
    }

    [Fact]
    public void Sticky_sends_less_to_a_partition_with_a_backlog()
    {
        var partition = new KeylessPartitioner(KeylessSpread.Sticky, 100, new Randomness(3));
        var counts = new int[2];
        for (var i = 0; i < 5_000; i++)
        {
            counts[partition.Next([900, 0])]++;
            partition.OnAppended(100);
        }

        Assert.InRange(counts[0], 300, 700); // one in eleven
    }

    [Fact]
    public void Round_robin_skips_partitions_without_a_leader()
    {
        var partition = new KeylessPartitioner(KeylessSpread.RoundRobin, 1000, new Randomness(4));
        var first = partition.Next([0, 0, 0, 0]);
        long[] queued = [0, 0, 0, 0];
        Assert.Equal(
            [(first + 1) % 4, (first + 2) % 4, (first + 3) % 4, first],
            Enumerable.Range(0, 4).Select(_ => partition.Next(queued))
        );
        queued[(first + 1) % 4] = -1;
        Assert.Equal((first + 2) % 4, partition.Next(queued));
    }

    [Theory]
    [InlineData(KeylessSpread.Sticky)]
    [InlineData(KeylessSpread.RoundRobin)]
    public void Partition_is_chosen_even_if_none_has_a_leader(KeylessSpread spread) =>
        Assert.InRange(new KeylessPartitioner(spread, 1000, new Randomness(5)).Next([-1, -1, -1]), 0, 2);
}
