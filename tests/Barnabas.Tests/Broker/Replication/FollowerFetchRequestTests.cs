using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Broker.Config;
using Barnabas.Broker.Replication.Fetchers;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Replication;

/// <summary>Compares the follower's encoding of a Fetch request with the generated one.</summary>
public sealed class FollowerFetchRequestTests
{
    [Theory, InlineData(15), InlineData(16), InlineData(17), InlineData(18)]
    public void Bytes_equal_those_of_the_generated_message(short version)
    {
        var (config, first, second) = (new ReplicationConfig(BrokerConfig.FromSettings()), new Uuid(1, 2), new Uuid(3, 4));
        var actual = new FollowerFetchRequest(nodeId: 7, config)
        {
            BrokerEpoch = 8,
            MaxWaitMs = 9,
            Session = (10, 11),
        };
        var expected = new FetchRequest
        {
            ReplicaState = { ReplicaId = 7, ReplicaEpoch = 8 },
            MaxWaitMs = 9,
            MinBytes = config.MinFetchBytes,
            MaxBytes = config.MaxResponseBytes,
            SessionId = 10,
            SessionEpoch = 11,
        };
        AssertEqual();
        foreach (var (topicId, partitions) in new[] { (first, 200), (second, 1), (first, 2) })
        {
            expected.Topics.Add(new() { TopicId = topicId });
            expected.ForgottenTopicsData.Add(new() { TopicId = topicId });
            for (var partition = 0; partition < partitions; partition++)
            {
                actual.Add(topicId, partition, new FollowerPosition(LeaderEpoch: 12, EndOffset: 13, LastEpoch: 14, StartOffset: 15));
                expected
                    .Topics[^1]
                    .Partitions.Add(
                        new()
                        {
                            Partition = partition,
                            CurrentLeaderEpoch = 12,
                            FetchOffset = 13,
                            LastFetchedEpoch = 14,
                            LogStartOffset = 15,
                            PartitionMaxBytes = config.MaxPartitionBytes,
                        }
                    );
                actual.Forget(topicId, 1000 + partition);
                expected.ForgottenTopicsData[^1].Partitions.Add(1000 + partition);
            }

            AssertEqual();
        }

        void AssertEqual()
        {
            using ByteWriter expectedBytes = new(),
                actualBytes = new();
            expected.Write(expectedBytes, version);
            actual.Write(actualBytes);
            Assert.Equal(expectedBytes.Written, actualBytes.Written);
        }
    }
}
