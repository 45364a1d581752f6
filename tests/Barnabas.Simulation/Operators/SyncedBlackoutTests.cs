using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Log.Journal;
using Barnabas.Messages;

namespace Barnabas.Simulation.Operators;

/// <summary>
/// Cuts the power of all nodes of a cluster that syncs before it acknowledges. Broker 1 leads partition 0 of the topic, and broker 2 leads
/// partition 1.
/// </summary>
public sealed class SyncedBlackoutTests
{
    private const string FlushKey = "barnabas.flush.on.ack";

    // Longer than a broker's session and the comparison's timeout together.
    private const int WaitMs = 14_000;

    [Theory, InlineData(1, "1"), InlineData(2, "2"), InlineData(3, "1")]
    public void Two_of_three_nodes_serve_all_partitions_again(int absentId, string minIsr)
    {
        var world = Start(absentId, ClusterLayout.StaticQuorum, ("min.insync.replicas", minIsr));
        var empty = new CreateTopicsRequest.CreatableTopic
        {
            Name = "empty",
            NumPartitions = 3,
            ReplicationFactor = 3,
        };
        Assert.Equal(
            ErrorCode.None,
            world
                .Call<CreateTopicsResponse>(world.Brokers[0], new CreateTopicsRequest { TimeoutMs = 900, Topics = [empty] })
                ?.Topics[0]
                .ErrorCode
        );
        world.RunFor(500);
        Write(world);
        CutPower(world.Hosts);

        Open(world, [.. world.Hosts.Where(host => host.Id != absentId)]);
        AssertLeadersHaveAllRecords(world);
        Write(world);
        world.StartAll();
        Assert.All(world.Brokers, host => Assert.Empty(ListTruncations(host)));
    }

    [Fact]
    public void Last_leader_returns_alone_but_a_follower_does_not()
    {
        var world = Start(1, ClusterLayout.OneController);
        CutPower(world.Hosts);
        Open(world, world.Controllers[0], world.Brokers[0]);
        world.RunFor(WaitMs);
        Assert.Equal([1], world.ListOffline()[0].Partitions);
        Assert.All(world.Acknowledged.Where(record => record.Partition == 0), record => Assert.True(Has(world, world.Brokers[0], record)));
    }

    [Fact]
    public void Second_blackout_during_the_comparison_changes_nothing()
    {
        var world = Start(1, ClusterLayout.DynamicQuorum);
        CutPower(world.Hosts);
        Open(world, world.Hosts[1..]);
        world.RunFor(500);
        Assert.Contains(0, world.ListOffline()[0].Partitions);
        CutPower(world.Hosts[1..]);
        Open(world, world.Hosts[1..]);
        AssertLeadersHaveAllRecords(world);
    }

    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public void Broker_that_was_stopped_earlier_does_not_split_the_fencing(int absentId)
    {
        var world = Start(new OperatorWorld((ulong)absentId, ClusterLayout.StaticQuorum, moreBrokers: 1), replicas: 3);
        world.Hosts[3].Stop(isClean: true);
        CutPower(world.Hosts[..3]);
        Open(world, [.. world.Hosts.Where(host => host.Id != absentId)]);
        AssertLeadersHaveAllRecords(world);
    }

    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public void Last_leader_returns_with_a_replica_that_was_stopped_earlier(int seed)
    {
        var world = Start(seed, ClusterLayout.StaticQuorum, ("min.insync.replicas", "1"));
        world.Hosts[2].Stop(isClean: true);
        Write(world);
        CutPower(world.Hosts[..2]);

        // The absent host does not even refuse connections.
        Array.ForEach([world.Hosts[0], world.Hosts[2]], host => world.Network.BlockCalls(host.Address, world.Hosts[1].Address));
        Open(world, world.Hosts[0], world.Hosts[2]);
        world.RunFor(WaitMs);
        Assert.Equal([1], world.ListOffline()[0].Partitions);
    }

    [Theory, InlineData(1), InlineData(2), InlineData(4)]
    public void Brokers_that_are_killed_together_return_under_a_surviving_controller(int absentId)
    {
        var world = Start(new OperatorWorld((ulong)absentId, ClusterLayout.OneController, moreBrokers: 1));
        world.RunFor(3000);
        CutPower(world.Brokers);
        world.RunFor(2000);
        Assert.All(world.Controllers[0].Node!.Image.Topics.Find("orders")!.Partitions, partition =>
            Assert.Equal((partition.Replicas[0], 3), (Assert.Single(partition.LastKnownElr), partition.LastComplete.Length))
        );
        Open(world, [.. world.Brokers.Where(host => host.Id != absentId)]);
        AssertLeadersHaveAllRecords(world);
    }

    [Fact]
    public void Two_killed_brokers_return_without_a_third_that_went_silent_with_them()
    {
        var world = Start(new OperatorWorld(1, ClusterLayout.OneController, moreBrokers: 1));
        world.RunFor(3000);
        world.Network.BlockCalls(world.Controllers[0].Address, world.Brokers[2].Address);
        CutPower(world.Brokers);
        world.RunFor(2000);
        Open(world, world.Brokers[..2]);
        AssertLeadersHaveAllRecords(world);
    }

    [Fact]
    public void Failover_after_one_kill_does_not_wait_for_a_heartbeat()
    {
        var world = Start(
            new OperatorWorld(1, ClusterLayout.OneController, moreBrokers: 1),
            replicas: 3,
            ("broker.heartbeat.interval.ms", "20000"),
            ("broker.session.timeout.ms", "60000")
        );
        world.RunFor(3000);
        CutPower(world.Brokers[0]);
        world.RunFor(200);
        Assert.Equal(2, world.Controllers[0].Node!.Image.Topics.Find("orders")!.Partitions[0].Leader);
    }

    [Fact]
    public void Failover_after_one_kill_waits_neither_for_a_broker_that_hangs_nor_for_a_connection_to_it()
    {
        var world = Start(new OperatorWorld(1, ClusterLayout.OneController, moreBrokers: 1), replicas: 2);
        world.RunFor(3000);
        var controller = world.Controllers[0];
        world.Network.BlockCalls(controller.Address, world.Brokers[1].Address);
        world.Network.BlockCalls(world.Brokers[1].Address, controller.Address);
        CutPower(world.Brokers[0]);
        world.RunFor(200);
        Assert.True(controller.Node!.Image.Brokers.Find(1)!.IsFenced);
    }

    [Fact]
    public void New_controller_fences_a_dead_broker_before_the_next_periodic_heartbeat()
    {
        var world = Start(
            1,
            ClusterLayout.ThreeControllers,
            ("broker.heartbeat.interval.ms", "20000"),
            ("broker.session.timeout.ms", "60000")
        );
        CutPower(world.Brokers[0], world.Controllers.Single(host => host.Node!.QuorumLeaderEpoch is not null));
        world.RunFor(10_000);
        Assert.True(world.Brokers[1].Node!.Image.Brokers.Find(1)!.IsFenced);
    }

    [Theory]
    [InlineData("true", null, null), InlineData("false", null, ConditionKind.UncleanElection)]
    [InlineData("true", false, ConditionKind.RecordsLost), InlineData("true", true, ConditionKind.RecordsLost)]
    public void Single_replica_reports_a_crash_only_if_records_may_be_lost(string flushes, bool? hasHole, ConditionKind? expected)
    {
        var world = Start(
            new OperatorWorld(1, ClusterLayout.OneController),
            replicas: 1,
            (FlushKey, flushes),
            ("barnabas.log.journal", "off")
        );
        world.RunFor(6000);
        for (var i = 0; hasHole == true && i < 6; i++)
        {
            Write(world);
        }

        var host = world.Brokers[0];
        CutPower(host);
        if (hasHole is not null)
        {
            Damage(host, hasHole.Value);
        }

        Open(world, host);
        world.RunFor(1000);
        var reports = world
            .Brokers.SelectMany(each => each.Node!.Broker.Conditions.Describe().Conditions)
            .Where(each => each is { Topic: "orders", Partition: 0 });
        Assert.Equal(expected, (ConditionKind?)reports.SingleOrDefault()?.Kind);
    }

    [Theory, InlineData("off"), InlineData("on")]
    [Trait("Category", "Slow")]
    public void Replica_qualifies_after_a_crash_at_any_step_of_its_recovery(string background)
    {
        for (var step = 0; CrashDuringRecovery(background, hasHole: false, step) is { } world; step += 3)
        {
            AssertLeadersHaveAllRecords(world);
        }
    }

    [Theory, InlineData("off"), InlineData("on")]
    [Trait("Category", "Slow")]
    public void Replica_with_a_hole_does_not_qualify_after_a_crash_at_any_step_of_its_recovery(string background)
    {
        for (var step = 0; CrashDuringRecovery(background, hasHole: true, step) is { } world; step++)
        {
            world.RunFor(4000);
            Assert.Equal([0], world.ListOffline()[0].Partitions);
        }
    }

    [Theory, InlineData("true", "had synced all committed records"), InlineData("false", "may lack records that were not flushed")]
    public void Report_of_the_election_says_whether_records_can_be_lost(string flushes, string risk)
    {
        var world = Start(1, ClusterLayout.StaticQuorum, (FlushKey, flushes));
        CutPower(world.Hosts);
        world.StartAll();
        var elections = world
            .Brokers.SelectMany(host => host.Node!.Broker.Conditions.Describe().Conditions)
            .Where(each => each.Kind == (sbyte)ConditionKind.UncleanElection)
            .ToList();
        Assert.NotEmpty(elections);
        Assert.All(elections, each => Assert.EndsWith(risk, each.Action));
    }

    // Such a run leaves the list of the one before it untouched, as Kafka and earlier releases do.
    [Fact]
    public void Run_without_syncs_disqualifies_a_replica_across_later_restarts()
    {
        var world = Start(1, ClusterLayout.StaticQuorum);
        var unsynced = world.Hosts[2];
        unsynced.Stop(isClean: true);
        unsynced.Settings[FlushKey] = "false";
        world.StartAll();
        Write(world);
        unsynced.Settings[FlushKey] = "true";
        for (var blackout = 0; blackout < 2; blackout++)
        {
            CutPower(world.Hosts);
            Assert.True(unsynced.Disk.FileExists(Path.Join(unsynced.Directories[0], SyncedLogsFile.FileName)));
            Open(world, world.Hosts[1..]);
            world.RunFor(WaitMs);
            Assert.Equal([0], world.ListOffline()[0].Partitions);
        }
    }

    [Fact]
    public void Topic_leaves_the_list_before_it_stops_syncing()
    {
        var world = Start(1, ClusterLayout.OneController);
        var (host, topic) = (world.Brokers[0], world.Topics[0]);
        var (replica, incarnationId) = (host.Node!.Find(topic.Id, 0)!, host.Node.Image.Brokers.Find(1)!.IncarnationId);
        Assert.Contains((topic.Id, 0), ReadList(host, incarnationId));

        // No later list can take the place of the deletion.
        host.Disk.Fault = (_, path) =>
            path.EndsWith(SyncedLogsFile.FileName + ".tmp", StringComparison.Ordinal)
                ? throw new DiskFullException("no space left", 28)
                : null;
        SetFlush(world, "false");
        world.Require(() => !replica.State.Config.FlushOnAck, "the topic stops syncing");
        host.Disk.Fault = (_, _) => null;
        CutPower(host);
        Assert.DoesNotContain((topic.Id, 0), ReadList(host, incarnationId));
    }

    [Fact]
    public void Topic_that_syncs_again_qualifies_once_its_earlier_records_are_on_disk()
    {
        var world = Start(1, ClusterLayout.StaticQuorum);
        SetFlush(world, "false");
        world.RunFor(500);
        Write(world);
        var waiting = (
            from host in world.Brokers
            from index in Enumerable.Range(0, OperatorWorld.Partitions)
            select (host.Node!.Broker.Logs.Replicas, Replica: host.Node.Find(world.Topics[0].Id, index)!)
        ).ToList();
        Assert.All(waiting, each => Assert.True(each.Replica.Log.DurableEndOffset < each.Replica.Log.LogEndOffset));

        SetFlush(world, "true");
        world.Require(
            () =>
            {
                Assert.DoesNotContain(waiting, each =>
                    each.Replicas.IsSynced(each.Replica) && each.Replica.Log.DurableEndOffset < each.Replica.Log.LogEndOffset
                );
                return waiting.TrueForAll(each => each.Replicas.IsSynced(each.Replica));
            },
            "all replicas are synced"
        );
        world.RunFor(500);
        CutPower(world.Hosts);
        Open(world, world.Hosts[1..]);
        AssertLeadersHaveAllRecords(world);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Damaged_replica_does_not_qualify(bool hasHole)
    {
        var world = Start(1, ClusterLayout.StaticQuorum, ("barnabas.log.journal", "off"));
        Write(world);
        Write(world);

        // Without a hole, only the checkpoint of the high watermark shows the loss.
        world.RunFor(hasHole ? 0 : 6000);
        CutPower(world.Hosts);
        Damage(world.Hosts[2], hasHole);

        Open(world, world.Hosts[1..]);
        world.RunFor(WaitMs);
        Assert.Equal([0], world.ListOffline()[0].Partitions);
    }

    [Fact]
    public void Damaged_journal_disqualifies_every_replica_of_its_directory()
    {
        var world = Start(1, ClusterLayout.StaticQuorum);
        Write(world);
        var record = world.Acknowledged.Last(each => each.Partition == 1);
        Write(world);
        CutPower(world.Hosts);
        var copy = world.Hosts[2].Copy()[0];
        var journal = copy.Files.Single(file =>
            Path.GetDirectoryName(file.Path) == JournalFormat.DirectoryName && file.Bytes.AsSpan().IndexOf(record.Bytes) >= 0
        );
        journal.Bytes[journal.Bytes.AsSpan().IndexOf(record.Bytes)] ^= 1;
        world.Hosts[2].Replace(copy);
        world.Hosts[2].AllowLoss();

        Open(world, world.Hosts[1..]);
        world.RunFor(WaitMs);
        Assert.Equal([0], world.ListOffline()[0].Partitions);
    }

    [Fact]
    public void Restored_snapshot_loses_against_the_other_replica()
    {
        var world = Start(1, ClusterLayout.StaticQuorum);
        var snapshot = world.Hosts[1].Copy();
        Write(world);
        CutPower(world.Hosts);
        world.Hosts[1].Replace(snapshot);
        Open(world, world.Hosts[1..]);
        AssertLeadersHaveAllRecords(world);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Returning_replica_keeps_the_committed_records_that_two_snapshots_lack(bool isDiskFull)
    {
        var world = Start(1, ClusterLayout.StaticQuorum);
        var snapshots = Array.ConvertAll(world.Hosts[1..], host => host.Copy());
        var (host, before) = (world.Hosts[0], world.Acknowledged.Count);
        Write(world);
        var lost = world.Acknowledged.Skip(before).Single(record => record.Partition == 0);
        world.RunFor(6000);
        CutPower(world.Hosts);
        world.Hosts[1].Replace(snapshots[0]);
        world.Hosts[2].Replace(snapshots[1]);
        Open(world, world.Hosts[1..]);
        world.Require(() => world.ListOffline()[0].Partitions.Count == 0, "the partitions have leaders");
        Write(world);

        host.AllowLoss();
        if (isDiskFull)
        {
            host.Disk.Fault = (_, path) =>
                path.Contains("-stray", StringComparison.Ordinal) ? throw new DiskFullException("no space left", 28) : null;
            Open(world, host);
            world.RunFor(3000);
            Assert.True(Has(world, host, lost));
            Assert.Contains(ListTruncations(host), each =>
                each.EndedMs < 0 && each.Action.Contains("does not replicate", StringComparison.Ordinal)
            );
            host.Disk.Fault = (_, _) => null;
        }

        world.StartAll();
        Assert.False(Has(world, host, lost));
        var condition = Assert.Single(ListTruncations(host), each => each.Partition == 0);
        Assert.Equal("the leader of orders-0 lacks the committed records from 2 to 2", condition.Cause);

        CutPower(host);
        var kept = Assert.Single(host.Copy()[0].Files, file => file.Path.StartsWith("orders-0.", StringComparison.Ordinal));
        Assert.Contains(Path.GetDirectoryName(kept.Path)!, condition.Action);
        Assert.Equal([lost], world.Acknowledged.Where(record => kept.Bytes.AsSpan().IndexOf(record.Bytes) >= 0));
        world.StartAll();
    }

    // Node 1 never returns, and node 3 crashes again after this many accesses to its partitions' files and its list, counted from its
    // registration. Returns null if its recovery has fewer.
    private static OperatorWorld? CrashDuringRecovery(string background, bool hasHole, int step)
    {
        var world = Start(1, ClusterLayout.StaticQuorum, ("barnabas.log.journal", "off"), ("barnabas.log.recovery.background", background));
        Write(world);
        Write(world);
        var host = world.Hosts[2];
        var epoch = host.Node!.Image.Brokers.Find(host.Id)!.Epoch;
        CutPower(world.Hosts);
        if (hasHole)
        {
            Damage(host, hasHole);
        }

        Array.ForEach(world.Hosts[1..], each => each.Start());
        world.Require(() => host.Node!.Image.Brokers.Find(host.Id)?.Epoch > epoch, "node 3 registers");
        var (steps, copy) = (0, (DirectoryCopy?)null);
        host.Disk.Fault = (_, path) =>
        {
            var isStep =
                path.Contains("orders-", StringComparison.Ordinal) || path.Contains(SyncedLogsFile.FileName, StringComparison.Ordinal);
            if (isStep && steps++ == step)
            {
                host.Disk.Fault = (_, _) => null;
                copy = host.Copy()[0];
            }

            return null;
        };
        world.RunFor(500, () => copy is not null);
        host.Disk.Fault = (_, _) => null;
        if (copy is null)
        {
            Assert.NotEqual(0, step);
            return null;
        }

        CutPower(host);
        host.Replace(copy);
        host.AllowLoss();
        Open(world, world.Hosts[1..]);
        return world;
    }

    private static void Damage(OperatedHost host, bool hasHole)
    {
        var copy = host.Copy()[0];
        var index = copy.Files.FindIndex(file => file.Path == Path.Join("orders-0", $"{0:D20}.log"));
        var (path, bytes) = copy.Files[index];
        Array.Clear(bytes, bytes.Length / 4, bytes.Length / 4);
        copy.Files[index] = (path, hasHole ? bytes : bytes[..(bytes.Length / 4)]);
        copy.Files.RemoveAll(file => hasHole && file.Path == OffsetCheckpoint.HighWatermarks);
        copy.Files.RemoveAll(file => file.Path == OffsetCheckpoint.RecoveryPoints);
        host.Replace(copy);
        host.AllowLoss();
    }

    private static OperatorWorld Start(int seed, ClusterLayout layout, params (string Key, string Value)[] settings) =>
        Start(new OperatorWorld((ulong)seed, layout), int.MaxValue, settings);

    private static OperatorWorld Start(OperatorWorld world, int replicas = int.MaxValue, params (string Key, string Value)[] settings)
    {
        foreach (var host in world.Hosts)
        {
            host.Settings["barnabas.election.comparison.timeout.ms"] = "3000";
            Array.ForEach(settings, setting => host.Settings[setting.Key] = setting.Value);
        }

        world.StartAll();
        world.AddTopic("orders", replicas);
        Write(world);
        world.RunFor(500);
        return world;
    }

    private static void Write(OperatorWorld world) => world.Retry(() => world.TryWrite(world.Topics[0]), "a write");

    private static void CutPower(params OperatedHost[] hosts)
    {
        foreach (var host in hosts)
        {
            // The tests check the leaders' logs instead of the files.
            host.Stop(isClean: false);
            host.Disk.Restart(isPowerLoss: true);
            host.AllowLoss();
        }
    }

    private static void Open(OperatorWorld world, params OperatedHost[] hosts)
    {
        Array.ForEach(hosts, host => host.Start());
        world.Require(() => Array.TrueForAll(hosts, host => host.IsOpen), "the nodes are ready");
    }

    private static void SetFlush(OperatorWorld world, string value)
    {
        var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource
        {
            ResourceType = (sbyte)ConfigKind.Topic,
            ResourceName = "orders",
            Configs = [new() { Name = FlushKey, Value = value }],
        };
        var response = world.Call<IncrementalAlterConfigsResponse>(
            world.Brokers[1],
            new IncrementalAlterConfigsRequest { Resources = [resource] }
        );
        Assert.Equal(ErrorCode.None, response?.Responses[0].ErrorCode);
    }

    private static HashSet<(Uuid TopicId, int Partition)> ReadList(OperatedHost host, Uuid incarnationId) =>
        new SyncedLogsFile(host.Disk, host.Directories[0]).Read(incarnationId);

    private static List<DescribeStatisticsResponse.Condition> ListTruncations(OperatedHost host) =>
        host.Node!.Broker.Conditions.Describe().Conditions.FindAll(each => each.Kind == (sbyte)ConditionKind.RecordsTruncated);

    private static void AssertLeadersHaveAllRecords(OperatorWorld world)
    {
        world.Require(() => world.ListOffline().TrueForAll(topic => topic.Partitions.Count == 0), "all partitions have leaders");
        var partitions = world.Brokers.First(host => host.IsOpen).Node!.Image.Topics.Find("orders")!.Partitions;
        Assert.All(world.Acknowledged, record =>
            Assert.True(Has(world, world.Hosts[partitions[record.Partition].Leader - 1], record), record.Value)
        );
    }

    private static bool Has(OperatorWorld world, OperatedHost host, AcknowledgedRecord record)
    {
        var slice = host.Node!.Find(world.Topics[0].Id, record.Partition)!
            .View.Slice(0, int.MaxValue, ReadLimit.LogEnd, minOneBatch: true)
            .Bytes;
        var bytes = new byte[slice.Length];
        if (!slice.IsEmpty)
        {
            slice.ReadExactly(bytes);
            slice.Release();
        }

        return bytes.AsSpan().IndexOf(record.Bytes) >= 0;
    }
}
