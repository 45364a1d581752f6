using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Consuming.Reading;

/// <summary>Tests that the consumer visits a partition when it has changed, and not otherwise.</summary>
[Collection(BrokersCollection.Name)]
public sealed class IdlePartitionTests(BrokersFixture brokers)
{
    [Fact]
    public async Task Idle_partitions_are_not_visited_until_they_change()
    {
        const int Partitions = 100;
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas, Partitions));
        await using var consumer = Consumers.Create(port, configure: options => options.MaxMetadataAgeMs = int.MaxValue);
        consumer.Assign([.. Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(topic, partition))]);
        using var limit = new CancellationTokenSource(Consumers.Limit);
        await using var records = consumer.ReadAsync(limit.Token).GetAsyncEnumerator();
        var visits = new List<long>();
        for (var i = 0; i < 20; i++)
        {
            var before = consumer.FetchVisitCount;
            WrittenRecords.Write(port, topic, i, $"{i}");
            await ExpectAsync($"{i}");
            visits.Add(consumer.FetchVisitCount - before);
        }

        // The median excludes the first fetch and the metadata responses at the start, which visit all partitions.
        Assert.Equal(2, visits.Order().ElementAt(visits.Count / 2));

        consumer.Pause(new TopicPartition(topic, 1));
        WrittenRecords.Write(port, topic, 1, "resumed");
        consumer.Seek(new TopicPartition(topic, 0), 0);
        await ExpectAsync("0");
        consumer.Resume(new TopicPartition(topic, 1));
        await ExpectAsync("resumed");

        async Task ExpectAsync(string value)
        {
            Assert.True(await records.MoveNextAsync());
            Assert.Equal(value, records.Current.Value);
        }
    }

    [Fact]
    public void Every_change_that_affects_fetching_is_reported()
    {
        var isReported = false;
        var assigned = new AssignedPartition(new TopicPartition("t", 0)) { Changed = _ => isReported = true };
        Action[] changes =
        [
            () => assigned.StartRun(0, -1, Uuid.Zero),
            assigned.EndRun,
            () => assigned.FetchOffset++,
            () => assigned.FetchEpoch++,
            () => assigned.IsPaused = true,
            () => assigned.IsRevoking = true,
            () => assigned.BackoffUntilUs++,
            () => assigned.PreferredReplica++,
            () => assigned.PreferredReplicaExpiresUs++,
            () => assigned.Failure = new CallFailure(ErrorCode.CorruptMessage, "corrupt"),
        ];
        Assert.All(changes, change =>
        {
            isReported = false;
            change();
            Assert.True(isReported);
        });
    }
}
