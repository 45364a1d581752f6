using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>The consumer behind a proxy that advertises only the API versions of an older Kafka release.</summary>
[Collection(BrokersCollection.Name)]
public sealed class OlderBrokerTests(BrokersFixture brokers)
{
    [Theory]
    [OnBarnabas("2.8", false), OnBarnabas("2.8", true), OnBarnabas("3.0", true), OnBarnabas("3.1", true), OnBarnabas("3.3", true)]
    [OnBarnabas("3.6", true), OnBarnabas("3.9", true), OnBarnabas("3.9", false)]
    [OnKafka("2.8", false), OnKafka("2.8", true), OnKafka("3.6", true)]
    public async Task Group_reads_seeks_commits_and_resumes(BrokerKind kind, string release, bool hasTopicIds)
    {
        var (port, first, second) = (brokers.Port(kind), brokers.NewTopic(kind), brokers.NewTopic(kind, partitions: 2));
        using var proxy = new ProtocolProxy(port) { Release = new(release) };
        proxy.Intercept = exchange =>
        {
            // Clusters with an inter-broker protocol before 2.8 have no topic IDs.
            if (exchange.Api == ApiKey.Metadata && !hasTopicIds)
            {
                exchange.Forward();
                exchange.EditResponse<MetadataResponse>(response => response.Topics.ForEach(topic => topic.TopicId = Uuid.Zero));
            }
        };
        WrittenRecords.Write(port, first, 0, "a", "b");
        WrittenRecords.Write(port, second, 1, "c");
        await using (var reader = new Reader(Consumers.Create(proxy.Port, first)))
        {
            reader.Consumer.SubscribePattern($"{first}|{second}");
            Polling.Until(() => reader.Handled.Count == 3 || reader.Loop.IsCompleted);
            Assert.Equal(["a", "b", "c"], reader.Handled.Order());

            // The partition leaves the fetch session and returns.
            reader.Consumer.Pause(new(second, 1));
            WrittenRecords.Write(port, first, 0, "d");
            reader.Handled.WaitFor("d");
            WrittenRecords.Write(port, second, 1, "e");
            reader.Consumer.Resume(new(second, 1));
            reader.Handled.WaitFor("e");
        }

        WrittenRecords.Write(port, first, 0, "f");
        await using var next = Consumers.Create(proxy.Port, first);
        next.Subscribe(first, second);
        Assert.Equal(["f"], await next.TakeAsync(1));
        await next.SeekAsync(new(first, 0), DateTimeOffset.UnixEpoch);
        Assert.Equal(["a"], await next.TakeAsync(1));
    }

    [Theory]
    [InlineData("2.8")]
    [InlineData("3.9")]
    public async Task Consumer_protocol_fails_with_the_setting_to_change(string release)
    {
        using var proxy = new ProtocolProxy(brokers.Port(BrokerKind.Barnabas)) { Release = new(release) };
        await using var consumer = Consumers.Create(proxy.Port, "g", options => options.GroupProtocol = GroupProtocol.Consumer);
        consumer.Subscribe(brokers.NewTopic(BrokerKind.Barnabas));
        var error = await consumer.FailsAsync();
        Assert.Equal(ErrorCode.UnsupportedVersion, error.Error);
        Assert.Contains("group.protocol=classic", error.Message);
    }

    [Fact]
    public async Task Broker_before_the_lowest_fetch_version_ends_the_loop()
    {
        using var proxy = new ProtocolProxy(brokers.Port(BrokerKind.Barnabas));
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.ApiVersions)
            {
                exchange.Forward();
                exchange.EditResponse<ApiVersionsResponse>(response =>
                    response.ApiKeys.Find(api => api.ApiKey == (short)ApiKey.Fetch)!.MaxVersion = 11
                );
            }
        };
        await using var consumer = Consumers.Create(proxy.Port);
        consumer.Assign(new TopicPartition(brokers.NewTopic(BrokerKind.Barnabas), 0));
        Assert.Equal(ErrorCode.UnsupportedVersion, (await consumer.FailsAsync()).Error);
    }

    [Fact]
    public async Task Recreated_topic_is_read_from_its_start_once_the_metadata_shows_its_new_id()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        WrittenRecords.Write(port, topic, 0, "a", "b");
        using var proxy = new ProtocolProxy(port) { Release = new("2.8") };
        await using var consumer = Consumers.Create(proxy.Port, configure: options => options.MaxMetadataAgeMs = 100);
        consumer.Assign(new TopicPartition(topic, 0));
        await consumer.TakeAsync(2);
        var gate = new ManualResetEventSlim(); // Not disposed, because other threads can still wait after the test.
        var isHeld = false;
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Fetch)
            {
                Volatile.Write(ref isHeld, true);
                gate.Wait(Polling.Limit);
            }
        };

        // The held fetch names the topic, so it succeeds on the new topic at the old offset.
        Polling.Until(() => Volatile.Read(ref isHeld));
        await using var admin = Admins.To(port);
        await admin.Topics.DeleteAsync(topic);
        await admin.Topics.CreateAsync(new NewTopic(topic, Partitions: 1));
        WrittenRecords.Write(port, topic, 0, "1", "2", "3");
        gate.Set();
        await consumer.TakeUntilAsync("1");
        Assert.Equal(["1", "2", "3"], await consumer.TakeAsync(3));
    }
}
