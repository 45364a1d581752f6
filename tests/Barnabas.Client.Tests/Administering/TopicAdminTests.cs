using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Administering;

[Collection(BrokersCollection.Name)]
public sealed class TopicAdminTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Topics_are_created_expanded_listed_and_deleted(BrokerKind kind)
    {
        var (first, second) = ($"one-{Guid.NewGuid():N}", $"other-{Guid.NewGuid():N}");
        await using var admin = Admins.To(brokers.Port(kind));
        var rejected = await Assert.ThrowsAsync<AdminException>(() =>
            admin.Topics.CreateAsync([
                new NewTopic(first, 2, 1),
                new NewTopic("no/name"),
                new NewTopic(second)
                {
                    ReplicaAssignment =
                    [
                        [1],
                        [1],
                        [1],
                    ],
                },
            ])
        );
        var failure = Assert.Single(rejected.Failures);
        Assert.Equal(("no/name", ErrorCode.InvalidTopicException), (failure.Item, failure.Error));

        // A created partition has a leader immediately.
        Assert.Equal(0, (await admin.Topics.GetEndOffsetsAsync([new TopicPartition(second, 2)]))[new TopicPartition(second, 2)]);
        await admin.Topics.SetPartitionCountAsync(first, 4);
        var topic = await admin.Topics.DescribeAsync(first);
        Assert.Equal([0, 1, 2, 3], topic.Partitions.Select(partition => partition.Partition));
        Assert.All(topic.Partitions, partition =>
            Assert.Equal((1, 1, 1, 0), (partition.Leader, partition.Replicas[0], partition.Isr[0], partition.Offline.Count))
        );
        var listed = await admin.Topics.ListAsync();
        Assert.Equal(3, Assert.Single(listed, found => found.Name == second).Partitions.Count);

        await admin.Topics.DeleteAsync([first, second]);
        var missing = await Assert.ThrowsAsync<AdminException>(() => admin.Topics.DeleteAsync(first));
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, missing.Error);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Offsets_are_found_by_timestamp_and_records_are_deleted(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind, partitions: 2);
        var (first, second) = (new TopicPartition(topic, 0), new TopicPartition(topic, 1));
        var noon = new DateTimeOffset(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);
        await using (var producer = Producers.To(brokers.Port(kind)))
        {
            for (var minute = 0; minute < 5; minute++)
            {
                await producer.SendAsync(
                    new ProduceRecord<string?, string?>(topic, null, "v") { Partition = 0, Timestamp = noon.AddMinutes(minute) }
                );
            }
        }

        await using var admin = Admins.To(brokers.Port(kind));
        Assert.Equal(3, Assert.Single(await admin.Topics.GetOffsetsForTimeAsync([first, second], noon.AddMinutes(2.5))).Value);
        var starts = await admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [first] = 2, [second] = -1 });
        Assert.Equal((2, 0), (starts[first], starts[second]));
        Assert.Equal(2, (await admin.Topics.GetBeginningOffsetsAsync([first]))[first]);
        Assert.Equal(5, (await admin.Topics.GetEndOffsetsAsync([first]))[first]);
        var missing = await Assert.ThrowsAsync<AdminException>(() =>
            admin.Topics.GetEndOffsetsAsync([first, new TopicPartition(topic, 7)])
        );
        Assert.Equal($"{topic}-7", Assert.Single(missing.Failures).Item);
    }
}
