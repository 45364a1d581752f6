using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Simulation.Healing;

/// <summary>Tests that an operator's requests do not make a partition depend on a damaged replica.</summary>
[Trait("Category", "Slow")]
public sealed class DamagedReassignmentTests
{
    // The ISR cannot spare the damaged replica for a new copy.
    private readonly DamagedCluster _cluster = new(policy: "compact", replicas: 2, settings: ("log.cleaner.enable", "false"));
    private readonly byte[] _original;

    public DamagedReassignmentTests()
    {
        _original = _cluster.GetFiles(1).Bytes;
        _cluster.GetFiles(1).Flip(12);
        _cluster[1].Disk.EvictAll();
        _cluster.Fetch(12);
        _cluster.World.RunFor(5000);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Reassignment_cannot_keep_only_a_damaged_replica(bool isOtherRunning)
    {
        if (!isOtherRunning)
        {
            _cluster[2].Stop(isClean: true);
            _cluster.World.RunFor(10_000);
        }

        Assert.Equal(ErrorCode.InvalidReplicaAssignment, Reassign(1));
        _cluster.SetHealing(false);
        _cluster.World.RunFor(15_000);
        Assert.Equal(ErrorCode.None, Reassign(1));
    }

    [Fact]
    public void Reassignment_to_a_stopped_damaged_replica_completes_only_after_its_repair()
    {
        // The next controller never receives the report of the damage.
        Array.ForEach(_cluster.World.Hosts, host => host.Stop(isClean: true));
        _cluster[2].Start();
        _cluster[3].Start();
        _cluster.World.RunFor(20_000);
        Assert.Equal(ErrorCode.None, Reassign(1));

        _cluster.World.OpenAll();
        _cluster.World.RunFor(60_000, () => _cluster.Partition.Replicas.Length == 1);
        Assert.Equal([1], _cluster.Partition.Replicas);
        Assert.Equal(_original, _cluster.Consume());
    }

    [Fact]
    public void Preferred_election_names_the_damage()
    {
        var request = new ElectLeadersRequest { TopicPartitions = [new() { Topic = "t", Partitions = [0] }] };
        var result = _cluster.World.Call<ElectLeadersResponse>(_cluster[3], request)!.ReplicaElectionResults[0].PartitionResult[0];
        Assert.Equal(ErrorCode.PreferredLeaderNotAvailable, result.ErrorCode);
        Assert.Contains("is damaged or demoted", result.ErrorMessage, StringComparison.Ordinal);
    }

    private ErrorCode? Reassign(params List<int> replicas) =>
        _cluster
            .World.Call<AlterPartitionReassignmentsResponse>(
                _cluster[3],
                new AlterPartitionReassignmentsRequest { Topics = [new() { Name = "t", Partitions = [new() { Replicas = replicas }] }] }
            )
            ?.Responses[0]
            .Partitions[0]
            .ErrorCode;
}
