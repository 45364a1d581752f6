using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing;
using Barnabas.Client.Scheduling;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Producing;

/// <summary>Tests records that wait for metadata. Each test runs within one turn of the loop, so no response can interfere.</summary>
[Collection(BrokersCollection.Name)]
public sealed class UnroutedRecordsTests(BrokersFixture brokers)
{
    [Theory]
    [InlineData(true, false, true)]
    [InlineData(false, true, true)]
    [InlineData(false, false, false)]
    public async Task Expired_record_stops_metadata_refreshes_only_for_an_unused_topic(bool hasQueues, bool hasWaitingRecord, bool expected)
    {
        var (topic, settings) = (brokers.NewTopic(BrokerKind.Barnabas), new ProducerSettings());
        await using var client = brokers.Connect(BrokerKind.Barnabas);
        var sender = new BatchSender(client, settings);
        var topics = new ProducerTopics(name => new TopicQueues(name, sender, settings));
        var unrouted = new UnroutedRecords(sender, topics, new VerifiedScheduleTopics(sender.Core, sender.Settings));

        var (isRefreshed, waiting) = await client.CallAsync(() =>
        {
            client.Metadata.AddTopic(topic); // TryAdd only posts this call.
            if (hasQueues)
            {
                topics.Publish(topics.Create(topic));
            }

            Add(client.Loop.NowUs - (settings.MaxBlockMs * 1000));
            if (hasWaitingRecord)
            {
                Add(client.Loop.NowUs);
            }

            unrouted.CheckDeadlines();
            return (!client.Metadata.AddTopic(topic), unrouted.FailAll(new CallFailure(ErrorCode.RequestTimedOut, "the test has ended")));
        });

        Assert.Equal((expected, hasWaitingRecord ? 1 : 0), (isRefreshed, waiting));

        void Add(long addedUs)
        {
            var record = new UnroutedRecord(default, partition: 7, addedUs, sender.Unobserved);
            Assert.True(sender.Memory.TryReserve(record.SizeBytes));
            Assert.True(unrouted.TryAdd(topic, record));
        }
    }
}
