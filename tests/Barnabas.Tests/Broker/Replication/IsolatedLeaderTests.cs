using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Mirroring;

namespace Barnabas.Tests.Broker.Replication;

/// <summary>Tests a leader that is cut off from the other nodes until its session has expired.</summary>
[Trait("Category", "Slow")]
public sealed class IsolatedLeaderTests
{
    private const int LaterEpoch = 1_000;

    [Fact]
    public async Task Consumer_does_not_reset_a_position_that_may_come_from_the_next_leader()
    {
        await using var site = await MirrorSite.StartAsync(
            "broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=200 min.insync.replicas=1",
            count: 3
        );
        await site.Admin.Topics.CreateAsync(
            new NewTopic(MirrorSite.Topic)
            {
                ReplicaAssignment =
                [
                    [1],
                ],
            }
        );
        site.Write("a=0");
        using var client = new WireClient(site.Nodes.GetPort(1));
        Polling.Until(() => Fetch(offset: 2) == ErrorCode.OffsetOutOfRange);
        Polling.Until(() => Fetch(offset: 1, LaterEpoch) == ErrorCode.OffsetOutOfRange);

        site.Isolate(1);
        Polling.Until(() => Fetch(offset: 2) == ErrorCode.NotLeaderOrFollower);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Fetch(offset: 1, LaterEpoch));
        Assert.Equal(ErrorCode.None, Fetch(offset: 1));

        site.Nodes.Heal();
        Polling.Until(() => Fetch(offset: 2) == ErrorCode.OffsetOutOfRange);

        ErrorCode Fetch(long offset, int lastFetchedEpoch = -1)
        {
            var request = PartitionServer.Fetch(0, (0, offset));
            request.Topics[0].Partitions[0].LastFetchedEpoch = lastFetchedEpoch;
            return client.Call<FetchResponse>(request, 12).Responses[0].Partitions[0].ErrorCode;
        }
    }
}
