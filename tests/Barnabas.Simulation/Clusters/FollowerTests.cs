using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Node;
using Barnabas.Broker.Replication;
using Barnabas.Broker.Replication.Fetchers;
using Barnabas.Messages;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>Tests sequences of events in a follower that the campaigns reach only once in several hundred seeds.</summary>
public sealed class FollowerTests
{
    private readonly WholeClusterWorld _world = new(
        0,
        cutsPowerOfAll: false,
        ClusterKind.DedicatedControllers,
        maxLagMs: 600_000,
        shape: new HostShape { Directories = [SimEnvironment.DataPath, "/sim/more"] }
    );

    private readonly ClusterHost _leader;

    public FollowerTests()
    {
        _world.Bootstrap();
        _world.CreateTopic();
        var writer = new ClusterWriter(_world, 0, _world.Connections, _world.Random.Split());
        writer.Start();
        _world.RunUntil(() => writer.Acknowledged.Count > 2, "records are committed");
        _leader = _world.Hosts.Single(host => host.Node!.Find(_world.TopicId, 0)?.State.IsLeader == true);
    }

    [Fact]
    public void Follower_of_an_idle_partition_learns_the_high_watermark_after_a_truncation()
    {
        var replica = _leader.Node!.Find(_world.TopicId, 0)!;
        _world.Hosts.ToList().ForEach(other => _world.Network.Block(_leader.Address, other.Address));
        _world.RunUntil(() => replica.Log.DurableEndOffset > replica.View.HighWatermark, "the leader has unreplicated records");
        _leader.Stop(StopKind.ProcessCrash);
        _world.Network.Heal();

        // The writer's retry must not reach the next leader.
        _world.Hosts.ToList().ForEach(host => _world.Network.Block(_world.ClientAddress, host.Address));
        _world.RunFor(WholeClusterWorld.SettledMs);
        _leader.Start();
        _world.RunUntil(() => _world.AreInSync() && _world.AreEqual(), "all replicas have the high watermark");
        Assert.Contains(WholeClusterChecker.FollowerTruncated, _world.Faults.Kinds.Keys);
    }

    [Fact]
    public void Follower_whose_partitions_all_back_off_does_not_fetch_in_a_loop()
    {
        _world.Hosts.ToList().ForEach(host => _world.Network.Block(_world.ClientAddress, host.Address));
        var replica = _leader.Node!.Find(_world.TopicId, 0)!;
        long CountSteps()
        {
            _world.RunFor(3_000);
            var before = _world.Steps;
            _world.RunFor(5_000);
            return _world.Steps - before;
        }

        var idleSteps = CountSteps();
        replica.Shard.Loop.Post(
            new ActionTask(() => replica.TrySuspendAfterTurn(new(ErrorCode.NotLeaderOrFollower, "the test suspends it")))
        );
        Assert.InRange(CountSteps(), 0, 2 * idleSteps);
        Assert.NotNull(replica.Failure);
    }

    // The leader sends nothing for the position that its session has.
    [Fact]
    public void Follower_of_an_idle_partition_fetches_from_the_end_that_a_rewind_has_left()
    {
        var leader = _leader.Node!.Find(_world.TopicId, 0)!;
        var followers = _world.Hosts.Take(_world.Size).Where(host => host != _leader).ToList();
        var replica = followers[0].Node!.Find(_world.TopicId, 0)!;
        _world.Network.Block(_leader.Address, followers[1].Address);
        _world.RunFor(200);
        _world.RunUntil(() => replica.View.LogEndOffset > leader.View.HighWatermark, "the follower has uncommitted records");
        _world.Hosts.ToList().ForEach(host => _world.Network.Block(_world.ClientAddress, host.Address));
        _world.RunFor(200);
        _world.RunUntil(replica.PrepareTruncation, "no job uses the follower's files");
        var (committedEnd, end) = (leader.View.HighWatermark, leader.View.LogEndOffset);
        Assert.Equal((true, end), (committedEnd < end, replica.View.LogEndOffset));

        replica.Shard.Loop.Post(
            new ActionTask(() =>
                replica.TryRun(() =>
                {
                    replica.Log.TruncateTo(committedEnd);
                    throw new DiskFullException("no space", 28);
                })
            )
        );
        _world.RunUntil(() => replica.View.LogEndOffset < end, "the follower truncates");
        _world.RunFor(1_000);
        Assert.Equal(end, replica.View.LogEndOffset);
    }

    // The truncation would change the position that the new entry has sent.
    [Fact]
    public void Truncation_that_waits_for_a_flush_is_not_retried_after_its_fetcher_entry_is_replaced()
    {
        var replica = _leader.Node!.Find(_world.TopicId, 0)!;
        _world.Hosts.ToList().ForEach(other => _world.Network.Block(_leader.Address, other.Address));
        _world.RunUntil(() => replica.View.LogEndOffset > replica.View.HighWatermark, "the leader has unreplicated records");
        _world.RunUntil(() => FindNextLeader() is not null, "another broker leads");
        var (next, end) = (FindNextLeader()!, replica.View.LogEndOffset);
        HealAllButClients();
        _world.RunUntil(() => GetFetchers(_leader).ContainsKey(next.Id), "the former leader follows");

        _leader.Loops.Hang(ThreadKind.Disk);
        replica.Shard.Loop.Post(new ActionTask(replica.Flushes.FlushSoon));
        var fetcher = GetFetchers(_leader)[next.Id];
        var entries = PrivateField<ReplicaFetcher, Dictionary<(Uuid, int), FollowedPartition>>.Get(fetcher);
        _world.RunUntil(
            () => entries.GetValueOrDefault((_world.TopicId, 0))?.Task is { Diverging: not null, Error: ErrorCode.ReplicaNotAvailable },
            "the truncation waits"
        );
        _world.Network.Block(_leader.Address, next.Address);
        _leader.Loops.Hang(ThreadKind.None);
        _world.RunUntil(() => !replica.Flushes.HasJobs, "the flush has ended");

        fetcher.Remove(replica);
        fetcher.Add(replica, replica.State.LeaderEpoch);
        _world.RunFor(100);
        Assert.Equal(end, replica.View.LogEndOffset);
        HealAllButClients();
        _world.RunUntil(() => _world.AreInSync() && _world.AreEqual(), "the new entry truncates the log");

        void HealAllButClients()
        {
            _world.Network.Heal();
            _world.Hosts.ToList().ForEach(host => _world.Network.Block(_world.ClientAddress, host.Address));
        }

        ClusterHost? FindNextLeader() =>
            _world.Hosts.FirstOrDefault(host => host != _leader && host.Node!.Find(_world.TopicId, 0)?.State.IsLeader == true);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void High_watermark_does_not_wait_for_a_stopped_follower_outside_the_ISR(bool isClean)
    {
        var replica = _leader.Node!.Find(_world.TopicId, 0)!;

        // A dead broker is fenced immediately only if other brokers fetch from it.
        var follower = _world.Hosts.Single(host => host.Node!.Find(_world.TopicId, 1)?.State.IsLeader == true);
        Assert.NotSame(_leader, follower);
        follower.Stop(isClean ? StopKind.Clean : StopKind.ProcessCrash);
        _world.RunUntil(() => !replica.State.Isr.Contains(follower.Id), "the follower has left the ISR");
        var firstEnd = replica.View.LogEndOffset;
        for (var step = 0; step < 10; step++)
        {
            var end = replica.View.LogEndOffset;
            _world.RunFor(200);
            Assert.InRange(replica.View.HighWatermark, end, long.MaxValue);
        }

        Assert.True(replica.View.HighWatermark > firstEnd);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void New_partition_does_not_wait_for_the_timeout_of_a_parked_fetch()
    {
        _world.IsWriting = false;
        for (var round = 0; round < 5; round++)
        {
            _world.RunFor(WholeClusterWorld.SettledMs + (100 * round));
            var topic = $"new-{round}";
            _world.CreateTopic(topic, _world.Size);
            var partitions = Enumerable.Range(0, _world.Size).Select(partition => _world.GetReplicas(partition, topic));
            _world.RunUntil(() => partitions.All(replicas => replicas.Count() == _world.Size), "all replicas exist");

            // A parked fetch waits for 500 ms.
            _world.RunFor(150);
            Assert.All(partitions.Select(replicas => replicas.Single(replica => replica.State.IsLeader)), leader =>
                Assert.Equal(_world.Size - 1, leader.State.Isr.Count(id => leader.Followers.GetStartOffset(id) == 0))
            );
        }
    }

    [Fact]
    public void Moved_follower_keeps_fetching_if_the_removal_of_its_old_replica_arrives_late()
    {
        var follower = _world.Hosts.First(host => host != _leader);
        var old = follower.Node!.Find(_world.TopicId, 0)!;
        var target = _world.Shape.Directories.Single(path => path != Path.GetDirectoryName(old.Log.DirectoryPath));
        var request = new AlterReplicaLogDirsRequest
        {
            Dirs = [new() { Path = target, Topics = [new() { Name = WholeClusterWorld.Topic, Partitions = [0] }] }],
        };
        _world.SendAndWait<AlterReplicaLogDirsResponse>(request, reply => reply.Results[0].Partitions[0].ErrorCode, follower.Id);
        RunUntilFollowerPasses(() => old.View.LogEndOffset);

        // Every change of the partition, such as its new directory or a smaller ISR, would add the new replica again.
        _world.RunFor(WholeClusterWorld.SettledMs);
        var end = follower.Node.Find(_world.TopicId, 0)!.View.LogEndOffset;
        GetFetchers(follower)[_leader.Id].Remove(old);
        RunUntilFollowerPasses(() => end + 30);

        void RunUntilFollowerPasses(Func<long> getOffset) =>
            _world.RunUntil(() => follower.Node.Find(_world.TopicId, 0)?.View.LogEndOffset > getOffset(), "the new replica fetches");
    }

    private static Dictionary<int, ReplicaFetcher> GetFetchers(ClusterHost host)
    {
        var replication = PrivateField<BrokerStage, BrokerReplication>.Get(host.Node!.Broker);
        var fetchers = PrivateField<BrokerReplication, ReplicaFetchers>.Get(replication);
        return PrivateField<ReplicaFetchers, Dictionary<int, ReplicaFetcher>>.Get(fetchers);
    }
}
