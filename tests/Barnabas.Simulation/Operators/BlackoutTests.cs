using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Shared;

namespace Barnabas.Simulation.Operators;

/// <summary>Stops all nodes at once, and removes parts of their unflushed logs as a power failure does.</summary>
public sealed class BlackoutTests
{
    private const int Records = 4;

    [Theory, InlineData(1), InlineData(2), InlineData(3), InlineData(4)]
    [Trait("Category", "Slow")]
    public void Record_on_any_disk_survives(int seed)
    {
        List<string> warnings = [];
        for (var completeIndex = 0; completeIndex < 3; completeIndex++)
        {
            var world = Crash(seed, (ClusterLayout)(seed % 4));
            for (var partition = 0; partition < OperatorWorld.Partitions; partition++)
            {
                var complete = world.Brokers[(completeIndex + partition) % world.Brokers.Length];
                foreach (var host in world.Brokers.Where(host => host != complete))
                {
                    Damage(host, partition, bytes => bytes[..world.Random.Next(bytes.Length)]);
                }
            }

            foreach (var host in world.Hosts.OrderBy(_ => world.Random.Next(100)))
            {
                host.Start();
                world.RunFor(world.Random.Next(8000));
            }

            AssertAllHold(world, world.Acknowledged);
            warnings.AddRange(world.Controllers.SelectMany(host => host.Node!.Warnings));
        }

        Assert.Contains(warnings, warning => warning.Contains("instead of the last leader", StringComparison.Ordinal));
    }

    [Fact]
    public void Longer_log_with_a_hole_does_not_win()
    {
        var world = Crash(1, ClusterLayout.OneController);
        var (follower, last) = ForgetIsr(world);
        Damage(last, 0, bytes => bytes[..^(bytes.Length / Records)]);
        Damage(follower, 0, ClearSecondRecord);
        follower.AllowLoss();
        AssertAllHold(world, world.Acknowledged.Where(record => record.Partition == 0).SkipLast(1));
    }

    [Theory, InlineData(0), InlineData(1)]
    public void Hole_of_the_last_leader_is_filled_from_a_log_that_is_as_long(int lostAtEnd)
    {
        var world = Crash(1, ClusterLayout.OneController);
        var (_, last) = ForgetIsr(world);
        Damage(last, 0, bytes => ClearSecondRecord(bytes)[..^(lostAtEnd * bytes.Length / Records)]);
        AssertAllHold(world, world.Acknowledged);
    }

    [Fact]
    public void Last_leader_keeps_the_only_copy_of_records_after_a_hole()
    {
        var world = Crash(1, ClusterLayout.OneController);
        var (follower, last) = ForgetIsr(world);
        Damage(last, 0, ClearSecondRecord);
        Damage(follower, 0, bytes => bytes[..^(bytes.Length / Records)]);
        AssertAllHold(world, world.Acknowledged.Where(record => record.Partition == 0).Skip(2));

        // As an ISR member, it must not truncate its log when it becomes a follower.
        Assert.Equal(Records, FollowerPosition.From(last.Node!.Find(world.Topics[0].Id, 0)!).EndOffset);
    }

    [Fact, ConfigKey("barnabas.election.comparison.timeout.ms")]
    public void Last_leader_is_elected_without_an_absent_broker_and_by_a_new_controller()
    {
        var world = Crash(1, ClusterLayout.OneController);
        world.Controllers[0].Settings["barnabas.election.comparison.timeout.ms"] = "60000";
        var (_, last) = ForgetIsr(world);
        last.Start();
        world.RunFor(50_000);
        Assert.Contains(0, world.ListOffline()[0].Partitions);
        world.Controllers[0].Stop(isClean: false);
        world.Controllers[0].Settings.Remove("barnabas.election.comparison.timeout.ms");
        world.Controllers[0].Start();
        world.Require(() => !world.ListOffline()[0].Partitions.Contains(0), "the partition has a leader");
        AssertAllHold(world, world.Acknowledged);
    }

    [Fact]
    public void Operator_elects_the_longest_log_if_a_broker_does_not_return()
    {
        var world = Crash(1, ClusterLayout.StaticQuorum);
        Damage(world.Brokers[0], 0, bytes => bytes[..(bytes.Length / Records)]);
        Array.ForEach(world.Brokers[..2], host => host.Start());
        world.RunFor(60_000);
        Assert.Contains(0, world.ListOffline()[0].Partitions);
        world.Retry(world.TryElectUnclean, "an unclean election");
        AssertAllHold(world, world.Acknowledged);
    }

    private static OperatorWorld Crash(int seed, ClusterLayout layout)
    {
        var world = new OperatorWorld((ulong)seed, layout);
        Array.ForEach(world.Hosts, host => host.Settings["barnabas.flush.on.ack"] = "false");
        world.StartAll();
        var topic = world.AddTopic("orders");
        Assert.All(Enumerable.Range(1, Records - 1), _ => Assert.True(world.TryWrite(topic)));
        Array.ForEach(world.Hosts, host => host.Stop(isClean: false));
        return world;
    }

    // Each broker registers, which removes it from the ISR, and then crashes again.
    private static (OperatedHost Follower, OperatedHost Last) ForgetIsr(OperatorWorld world)
    {
        world.Controllers[0].Start();
        foreach (var host in world.Brokers)
        {
            host.Start();
            world.Require(() => host.IsOpen, "the broker is ready");
            host.Stop(isClean: false);
            world.RunFor(7000);
        }

        var lastId = Assert.Single(world.Controllers[0].Node!.Image.Topics.Find("orders")!.Partitions[0].LastKnownElr);
        return (world.Brokers.Single(host => host.Id != lastId), world.Brokers[lastId - 1]);
    }

    private static byte[] ClearSecondRecord(byte[] bytes)
    {
        Array.Clear(bytes, bytes.Length / Records, bytes.Length / Records);
        return bytes;
    }

    private static void Damage(OperatedHost host, int partition, Func<byte[], byte[]> change)
    {
        var copy = host.Copy()[0];
        var index = copy.Files.FindIndex(file => file.Path == Path.Join($"orders-{partition}", $"{0:D20}.log"));
        copy.Files[index] = (copy.Files[index].Path, change(copy.Files[index].Bytes));
        host.Replace(copy);
    }

    private static void AssertAllHold(OperatorWorld world, IEnumerable<AcknowledgedRecord> records)
    {
        world.StartAll();
        foreach (var host in world.Brokers)
        {
            host.Check();
            Assert.All(records, record => Assert.True(host.Holds(record.Value), $"{host.Id} lacks {record.Value}"));
        }
    }
}
