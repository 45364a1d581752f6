using Barnabas.Base;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Tests.Cluster.Metadata;

/// <summary>Checks which snapshots can descend from a broker's committed metadata.</summary>
public sealed class MetadataLineageTests
{
    private static readonly MetadataImage Committed = Create(Broker(epoch: 50, incarnation: 1), Topic(id: 1, partitionEpoch: 5)) with
    {
        EndOffset = 100,
    };

    [Fact]
    public void Later_state_of_the_same_cluster_is_accepted()
    {
        Assert.Null(Check(Create(Broker(50, 1), Topic(1, 6))));
        Assert.Null(Check(Create(Broker(150, 2), Topic(2, 0))));
        Assert.Null(Check(Create(broker: null, Topic(1, 5))));
    }

    [Fact]
    public void Fork_from_an_old_backup_is_rejected()
    {
        Assert.Contains("registers broker 1 at offset 20", Check(Create(Broker(20, 2), Topic(1, 9))), StringComparison.Ordinal);
        Assert.Contains("lacks committed changes of orders-0", Check(Create(Broker(50, 1), Topic(1, 4))), StringComparison.Ordinal);
        Assert.Contains("producer ids", Check(Create(Broker(50, 1), Topic(1, 5)) with { NextProducerId = 0 }), StringComparison.Ordinal);
        Assert.Contains("ends in epoch 2", Check(Create(Broker(50, 1), Topic(1, 5)) with { Epoch = 2 }), StringComparison.Ordinal);
    }

    [Fact]
    public void Unrelated_cluster_with_the_same_topic_name_is_rejected()
    {
        Assert.Contains("neither this node's registration", Check(Create(broker: null, Topic(2, 9))), StringComparison.Ordinal);
        Assert.NotNull(Check(Create(Broker(150, 2) with { Directories = [new Uuid(8, 8)] }, Topic(2, 9))));
    }

    private static string? Check(MetadataImage snapshot) => MetadataLineage.FindConflict(Committed, Committed, snapshot, nodeId: 1);

    private static MetadataImage Create(BrokerImage? broker, TopicImage topic) =>
        new()
        {
            EndOffset = 200,
            Epoch = 3,
            NextProducerId = 1000,
            Brokers = broker is null ? MetadataImage.Empty.Brokers : MetadataImage.Empty.Brokers.Set(broker.Id, broker),
            Topics = TopicsImage.Empty.With(topic),
        };

    private static BrokerImage Broker(long epoch, ulong incarnation) =>
        new()
        {
            Id = 1,
            Epoch = epoch,
            IncarnationId = new Uuid(1, incarnation),
            Endpoints = [],
            Features = [],
            Directories = [new Uuid(7, 7)],
        };

    private static TopicImage Topic(ulong id, int partitionEpoch) =>
        new(
            "orders",
            new Uuid(2, id),
            [
                new()
                {
                    Replicas = [1],
                    Directories = [new Uuid(7, 7)],
                    Isr = [1],
                    Leader = 1,
                    LeaderEpoch = 0,
                    PartitionEpoch = partitionEpoch,
                },
            ]
        );
}
