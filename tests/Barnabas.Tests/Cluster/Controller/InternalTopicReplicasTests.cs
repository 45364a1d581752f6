using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests how an internal topic that was created on one broker gains replicas when more brokers join.</summary>
public sealed class InternalTopicReplicasTests : IDisposable
{
    private const string Topic = "__consumer_offsets";
    private readonly QuorumFixture _fixture = new();
    private readonly SimulatedBrokers _brokers;

    public InternalTopicReplicasTests()
    {
        _brokers = new SimulatedBrokers(_fixture);
        _fixture.Settings = _fixture.Settings with { InternalTopics = [new InternalTopic(Topic, 3)] };
        _fixture.Format().Start();
        _brokers.Start(2);
        _brokers.Create(Topic, [.. Enumerable.Repeat<int[]>([2], 7)]);
    }

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Fact]
    public void Replicas_are_added_in_batches_once_enough_brokers_exist()
    {
        _brokers.Start(3);
        _brokers.AdvanceSeconds(6, 2, 3);
        Assert.All(Replicas(), replicas => Assert.Equal("2", replicas));

        _brokers.Start(4);
        _brokers.AdvanceSeconds(6, 2, 3, 4);
        Assert.Equal(["2,3,4", "3,4,2", "4,2,3", "2,3,4", "3,4,2", "2", "2"], Replicas());
        _brokers.AdvanceSeconds(12, 2, 3, 4);
        Assert.Equal(["2", "2"], Replicas()[5..]);

        _brokers.AlterIsr(Topic, 0, [2, 3, 4]);
        _brokers.AdvanceSeconds(6, 2, 3, 4);
        Assert.Equal("2", Replicas()[6]);
        Assert.Equal(3, _fixture.Image.Topics.Find(Topic)!.Partitions[5].Replicas.Length);
    }

    [Fact]
    public void Manually_reassigned_partitions_are_not_changed()
    {
        _brokers.Start(3);
        Reassign(0, 3, 2);
        Reassign(1, 3, 2);
        _brokers.AlterIsr(Topic, 1, [2, 3]);
        _brokers.Start(4);
        _brokers.AdvanceSeconds(30, 2, 3, 4);
        Assert.Equal(["3,2", "3,2"], Replicas()[..2]);
        Assert.Equal(3, _fixture.Image.Topics.Find(Topic)!.Partitions[2].Replicas.Length);
    }

    private List<string> Replicas() =>
        [.. _fixture.Image.Topics.Find(Topic)!.Partitions.Select(partition => string.Join(',', partition.Replicas))];

    private void Reassign(int partition, params int[] replicas) =>
        _fixture.Send<AlterPartitionReassignmentsResponse>(
            new AlterPartitionReassignmentsRequest
            {
                Topics = [new() { Name = Topic, Partitions = [new() { PartitionIndex = partition, Replicas = [.. replicas] }] }],
            }
        );
}
