using Barnabas.Broker.Platform;
using Barnabas.Broker.Traffic;
using Barnabas.Messages;
using Barnabas.Protocol.Fetching;
using static Barnabas.Tests.Broker.Handlers.PartitionServer;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>Tests that <c>totalfetchrequests</c> includes the partitions that a fetch does not visit, as Kafka's metric does.</summary>
public sealed class IdleFetchMetricTests
{
    [Fact]
    public async Task Each_fetch_counts_once_for_each_partition_of_its_session()
    {
        var traffic = new BrokerTraffic(hasMetrics: true);
        await using var server = new PartitionServer(IoLoopGroup.DefaultKind, traffic: traffic);
        using var client = server.Connect();
        var outgoing = new OutgoingFetchSession();
        var session = server.Sessions.Find(Poll((0, 0), (1, 0)))!;
        Poll();
        Poll((1, 0));
        Poll((2, 0));
        Poll();
        Assert.Equal(0, session.VisitedCount);

        // A sixth fetch, much later, publishes the counts.
        session.CountIdleFetch(traffic, long.MaxValue);
        Assert.Equal(6 + 6 + 3, traffic.GetTopic(server.Table.Find("t", 0)!).Sums.Fetches);

        int Poll(params (int Partition, long Offset)[] changes)
        {
            var request = Fetch(0, changes);
            outgoing.Complete(request);
            var id = client.Call<FetchResponse>(request, 16).SessionId;
            outgoing.OnResponse(id);
            return id;
        }
    }
}
