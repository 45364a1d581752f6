using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Simulation.Healing;

/// <summary>Tests that an operator's requests do not make a partition depend on a damaged replica.</summary>
[Trait("Category", "Slow")]
public sealed class DamagedReassignmentTests
{
    [Theory, InlineData(true), InlineData(false)]
    public void Reassignment_cannot_keep_only_a_damaged_replica(bool isOtherRunning)
    {
        var (cluster, _) = DamageFirstReplica();
        if (!isOtherRunning)
        {
            cluster[2].Stop(isClean: true);
            cluster.World.RunFor(10_000);
        }

        Assert.Equal(ErrorCode.InvalidReplicaAssignment, KeepFirstReplica(cluster));
        cluster.SetHealing(false);
        cluster.World.RunFor(15_000);
        Assert.Equal(ErrorCode.None, KeepFirstReplica(cluster));
        Assert.Equal([1], cluster.Partition.Replicas);
    }

    [Theory, InlineData(0), InlineData(100)]
    public void Reassignment_to_a_stopped_damaged_replica_waits_for_its_repair(int diskDelayMs)
    {
        for (var seed = 1UL; seed <= 6; seed++)
        {
            var (cluster, original) = BeginReassignmentUnderNewController(seed);
            cluster[1].Start();
            cluster[1].Loops.DiskDelayUs = diskDelayMs * 1000;
            cluster.World.RunFor(40_000);
            cluster[1].Loops.DiskDelayUs = 0;
            AssertCompletesAfterRepair(cluster, original);
        }
    }

    [Fact]
    public void Waiting_reassignment_admits_the_intact_replica_to_the_ISR()
    {
        var (cluster, original) = BeginReassignmentUnderNewController(seed: 1);
        cluster[2].Stop(isClean: true);
        cluster[1].Start();
        cluster.World.RunFor(30_000);
        Assert.Equal(1, cluster.Partition.Leader);
        cluster[2].Start();
        AssertCompletesAfterRepair(cluster, original);
    }

    [Theory, InlineData(true, "off"), InlineData(true, "on"), InlineData(false, "off")]
    public void Elected_replica_completes_a_reassignment_only_if_it_lacks_no_segment(bool lacksSegment, string backgroundRecovery)
    {
        for (var seed = 1UL; seed <= 3; seed++)
        {
            var cluster = new DamagedCluster(seed, replicas: 2, settings: ("barnabas.log.recovery.background", backgroundRecovery));
            var original = cluster.GetFiles(1).Bytes;
            cluster[1].Stop(isClean: backgroundRecovery == "off");
            cluster.World.RunFor(12_000);
            if (lacksSegment)
            {
                cluster.GetFiles(1).Delete(12);
            }

            Assert.Equal(ErrorCode.None, KeepFirstReplica(cluster));
            cluster[2].Stop(isClean: true);
            cluster[1].Start();
            cluster[1].Loops.DiskDelayUs = 30_000;
            cluster.World.RunFor(30_000);
            Assert.Equal(lacksSegment ? 2 : 1, cluster.Partition.Replicas.Length);

            cluster[1].Loops.DiskDelayUs = 0;
            cluster[2].Start();
            cluster.World.RunFor(60_000);
            Assert.Equal([1], cluster.Partition.Replicas);
            Assert.Equal(original, cluster.Consume());
        }
    }

    [Fact]
    public void Directory_that_fails_during_the_recovery_does_not_block_a_reassignment_in_another()
    {
        var cluster = new DamagedCluster(
            replicas: 2,
            settings: [("log.dirs", "/sim/data,/sim/more"), ("barnabas.log.recovery.background", "on")]
        );
        var other = new CreateTopicsRequest.CreatableTopic
        {
            Name = "other",
            NumPartitions = 8,
            ReplicationFactor = 3,
        };
        cluster.World.Call<CreateTopicsResponse>(cluster[1], new CreateTopicsRequest { TimeoutMs = 900, Topics = [other] });
        cluster.World.RunFor(3_000);
        cluster[1].Stop(isClean: false);
        var failures = 0;
        cluster[1].Disk.Fault = (_, path) =>
            path.StartsWith("/sim/more/other-", StringComparison.Ordinal) && path.EndsWith(".log", StringComparison.Ordinal)
                ? $"I/O error {++failures}"
                : null;
        cluster[1].Start();
        cluster.World.RunFor(20_000);
        Assert.NotEqual(0, failures);
        Assert.Equal(ErrorCode.None, KeepFirstReplica(cluster));
        Assert.Equal([1], cluster.Partition.Replicas);
    }

    [Fact]
    public void Corruption_that_is_found_right_after_a_start_is_stored()
    {
        var cluster = new DamagedCluster(policy: "compact", replicas: 2, settings: ("log.cleaner.enable", "false"));
        cluster.WhileStopped([1, 2], () => Array.ForEach([1, 2], id => cluster.GetFiles(id).Flip(12)));
        cluster.World.RunFor(2_000);
        Array.ForEach(cluster.World.Hosts, host => host.Disk.EvictAll());
        var leader = cluster.Partition.Leader;
        cluster.Fetch(12);
        cluster.World.RunFor(1_000);
        Assert.True(cluster[leader].Disk.FileExists("/sim/data/barnabas-scrub"));
    }

    [Fact]
    public void Preferred_election_names_the_damage()
    {
        var (cluster, _) = DamageFirstReplica();
        var request = new ElectLeadersRequest { TopicPartitions = [new() { Topic = "t", Partitions = [0] }] };
        var result = cluster.World.Call<ElectLeadersResponse>(cluster[3], request)!.ReplicaElectionResults[0].PartitionResult[0];
        Assert.Equal(ErrorCode.PreferredLeaderNotAvailable, result.ErrorCode);
        Assert.Contains("is damaged or demoted", result.ErrorMessage, StringComparison.Ordinal);
    }

    // The ISR cannot spare the damaged replica for a new copy.
    private static (DamagedCluster Cluster, byte[] Original) DamageFirstReplica(ulong seed = 1)
    {
        var cluster = new DamagedCluster(seed, policy: "compact", replicas: 2, settings: ("log.cleaner.enable", "false"));
        var original = cluster.GetFiles(1).Bytes;
        cluster.GetFiles(1).Flip(12);
        cluster[1].Disk.EvictAll();
        cluster.Fetch(12);
        cluster.World.RunFor(5000);
        return (cluster, original);
    }

    // The damaged replica's broker stays stopped, so the controller has no report of it.
    private static (DamagedCluster Cluster, byte[] Original) BeginReassignmentUnderNewController(ulong seed)
    {
        var (cluster, original) = DamageFirstReplica(seed);
        Array.ForEach(cluster.World.Hosts, host => host.Stop(isClean: true));
        cluster[2].Start();
        cluster[3].Start();
        cluster.World.RunFor(20_000);
        Assert.Equal(ErrorCode.None, KeepFirstReplica(cluster));
        return (cluster, original);
    }

    // The lower minimum lets the damaged replica leave the ISR for its new copy.
    private static void AssertCompletesAfterRepair(DamagedCluster cluster, byte[] original)
    {
        cluster.World.RunFor(20_000);
        Assert.Equal(original, cluster.Consume());
        cluster.Write(1);
        cluster.SetConfig(resourceType: 2, "t", "min.insync.replicas", "1");
        cluster.World.RunFor(60_000, () => cluster.Partition.Replicas.Length == 1);
        Assert.Equal([1], cluster.Partition.Replicas);
        Assert.Equal(original, cluster.Consume()[..original.Length]);
    }

    private static ErrorCode? KeepFirstReplica(DamagedCluster cluster) =>
        cluster
            .World.Call<AlterPartitionReassignmentsResponse>(
                cluster[3],
                new AlterPartitionReassignmentsRequest { Topics = [new() { Name = "t", Partitions = [new() { Replicas = [1] }] }] }
            )
            ?.Responses[0]
            .Partitions[0]
            .ErrorCode;
}
