using Barnabas.Base;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>
/// A consumer returns from a preferred read replica to the leader. A second proxy port of the broker poses as the follower.
/// </summary>
[Collection(BrokersCollection.Name)]
public sealed class PreferredReplicaTests(BrokersFixture brokers)
{
    private const int FollowerId = 99;

    [Theory]
    [InlineData(ErrorCode.None)]
    [InlineData(ErrorCode.OffsetOutOfRange)]
    public async Task Follower_that_stopped_replicating_does_not_stall_the_consumer(ErrorCode followerError)
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        WrittenRecords.Write(port, topic, 0, "a");
        using ProtocolProxy leader = new(port),
            follower = new(port);
        var followerFetches = 0;
        follower.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Fetch)
            {
                Interlocked.Increment(ref followerFetches);
                RespondWithoutRecords(exchange, followerError, -1);
            }

            AddFollower(exchange);
        };
        leader.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Fetch && Volatile.Read(ref followerFetches) == 0)
            {
                RespondWithoutRecords(exchange, ErrorCode.None, FollowerId);
            }

            AddFollower(exchange);
        };
        await using var consumer = Consumers.Create(leader.Port, configure: options =>
            options.MaxMetadataAgeMs = followerError == ErrorCode.None ? 200 : int.MaxValue
        );
        consumer.Assign(new TopicPartition(topic, 0));
        Assert.Equal(["a"], await consumer.TakeAsync(1));
        Assert.NotEqual(0, followerFetches);

        void AddFollower(ProxyExchange exchange)
        {
            if (exchange.Api == ApiKey.Metadata)
            {
                exchange.Forward();
                exchange.EditResponse<MetadataResponse>(response =>
                {
                    response.Brokers[0].Port = leader.Port;
                    response.Brokers.Add(
                        new()
                        {
                            NodeId = FollowerId,
                            Host = "127.0.0.1",
                            Port = follower.Port,
                        }
                    );
                });
            }
        }
    }

    private static void RespondWithoutRecords(ProxyExchange exchange, ErrorCode error, int preferredReplica) =>
        exchange.Respond(
            new FetchResponse
            {
                Responses = exchange
                    .GetRequest<FetchRequest>()
                    .Topics.ConvertAll(topic => new FetchResponse.FetchableTopicResponse
                    {
                        TopicId = topic.TopicId,
                        Partitions =
                        [
                            new()
                            {
                                ErrorCode = error,
                                PreferredReadReplica = preferredReplica,
                                Records = [],
                            },
                        ],
                    }),
            }
        );
}
