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
                    [1, 2],
                ],
            }
        );
        await site.Admin.Topics.CreateAsync(
            new NewTopic("single")
            {
                ReplicaAssignment =
                [
                    [1],
                ],
            }
        );
        site.Write("a=0");
        Polling.Until(() => Fetch(offset: 2, topic: "single") == ErrorCode.OffsetOutOfRange);
        Polling.Until(() => Fetch(offset: 2) == ErrorCode.OffsetOutOfRange);
        Polling.Until(() => Fetch(offset: 1, LaterEpoch) == ErrorCode.OffsetOutOfRange);
        Polling.Until(() => Validate(LaterEpoch) == ErrorCode.None);

        site.Isolate(1);
        Polling.Until(() => Fetch(offset: 2) == ErrorCode.NotLeaderOrFollower);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Fetch(offset: 1, LaterEpoch));
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Validate(LaterEpoch));
        Assert.Equal((ErrorCode.None, ErrorCode.None), (Fetch(offset: 1), Validate(0)));

        // No other broker can lead this partition.
        Assert.Equal(ErrorCode.OffsetOutOfRange, Fetch(offset: 2, topic: "single"));

        site.Nodes.Heal();
        Polling.Until(() => Fetch(offset: 2) == ErrorCode.OffsetOutOfRange);

        ErrorCode Fetch(long offset, int lastFetchedEpoch = -1, string topic = MirrorSite.Topic)
        {
            var request = PartitionServer.Fetch(0, (0, offset));
            request.Topics[0].Topic = topic;
            request.Topics[0].Partitions[0].LastFetchedEpoch = lastFetchedEpoch;
            return site.Call<FetchResponse>(1, request, 12).Responses[0].Partitions[0].ErrorCode;
        }

        // librdkafka uses this version, which has no replica ID.
        ErrorCode Validate(int epoch)
        {
            var request = new OffsetForLeaderEpochRequest
            {
                Topics = [new() { Topic = MirrorSite.Topic, Partitions = [new() { LeaderEpoch = epoch }] }],
            };
            return site.Call<OffsetForLeaderEpochResponse>(1, request, 2).Topics[0].Partitions[0].ErrorCode;
        }
    }
}
