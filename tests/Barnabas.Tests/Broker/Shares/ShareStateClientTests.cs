using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.ShareState;
using Barnabas.Tests.Cluster.Controller;
using Records = Barnabas.Tests.Cluster.Metadata.Records;

namespace Barnabas.Tests.Broker.Shares;

/// <summary>Tests the retries of requests to a share coordinator whose broker has no address.</summary>
public sealed class ShareStateClientTests
{
    [Fact]
    public void Request_is_retried_until_it_is_abandoned()
    {
        var (host, attempts, isAbandoned) = (new PumpHost(), 0, false);
        var client = CreateClient(new Loop("peers", host, host), () => attempts++);
        var request = ShareStateRequest.Initialize(new SharePartitionKey("g", new Uuid(2, 2), 0), stateEpoch: 1, startOffset: 0);
        List<ShareStateResult> results = [];
        client.Send(request with { IsAbandoned = () => isAbandoned }, results.Add);
        host.Pump();
        host.Advance(1_000);
        Assert.Equal((2, 0), (attempts, results.Count));

        isAbandoned = true;
        host.Advance(1_000);
        Assert.Equal(2, attempts);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, Assert.Single(results).Error);
    }

    private static ShareStateClient CreateClient(Loop loop, Action onAttempt)
    {
        var (builder, metadata, topicId) = (new ImageBuilder(), new MetadataPublisher(), new Uuid(1, 1));
        builder.Apply(Records.Topic(SharePartitionKey.StateTopic, topicId));
        builder.Apply(Records.Partition(topicId, 0));
        metadata.Publish(new MetadataDelta(MetadataImage.Empty, builder.Build(2, 1, 1)));
        var local = new ShareCoordinators(new ReplicaTable(), metadata, new ShareCoordinatorConfig(), new Lazy<Loop>(loop), Assert.Fail);
        var brokers = new BrokerConnections(new PeerConnectionPool(transport: null!, loop, new Randomness(1), "test"), _ =>
        {
            onAttempt();
            return null;
        });
        return new ShareStateClient(local, nodeId: 2, brokers, topics: null!);
    }
}
