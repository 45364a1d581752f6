using System.Collections.Concurrent;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>A consumer that receives nothing reports why.</summary>
[Collection(BrokersCollection.Name)]
public sealed class WarningTests(BrokersFixture brokers)
{
    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly string _topic = brokers.NewTopic(BrokerKind.Barnabas);
    private readonly ConcurrentQueue<string> _warnings = new();

    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    [Trait("Category", "Slow")]
    public async Task Missing_topic_is_reported(GroupProtocol protocol)
    {
        await using var reader = new Reader(Create(options => options.GroupProtocol = protocol));
        reader.Consumer.Subscribe(_topic + "x");
        _warnings.WaitFor($"Topic {_topic}x does not exist");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Missing_partition_is_reported_and_does_not_delay_the_others()
    {
        WrittenRecords.Write(_port, _topic, 0, "a");
        await using var consumer = Create(options => options.CallTimeoutMs = 600_000);
        consumer.Assign(new(_topic, 0), new(_topic, 7));
        Assert.Equal(["a"], await consumer.TakeAsync(1));
        _warnings.WaitFor($"Partition {_topic}-7 does not exist");
    }

    [Fact]
    public async Task Pattern_without_a_match_is_reported()
    {
        await using var reader = new Reader(Create());
        reader.Consumer.SubscribePattern("absent.*");
        _warnings.WaitFor("No topic matches");
    }

    [Fact]
    public async Task Read_without_a_subscription_is_reported()
    {
        await using var reader = new Reader(Create());
        _warnings.WaitFor("Call Subscribe or Assign");
    }

    [Fact]
    public async Task Records_skipped_by_the_default_reset_policy_are_reported()
    {
        WrittenRecords.Write(_port, _topic, 0, "a");
        await using var reader = new Reader(
            new Consumer<string, string>(
                new ConsumerOptions
                {
                    BootstrapServers = $"127.0.0.1:{_port}",
                    GroupId = _topic,
                    OnWarning = _warnings.Enqueue,
                }
            )
        );
        reader.Consumer.Subscribe(_topic);
        _warnings.WaitFor("auto.offset.reset=earliest");
    }

    private Consumer<string, string> Create(Action<ConsumerOptions>? configure = null) => Consumers.Create(_port, _topic, options =>
        {
            options.OnWarning = _warnings.Enqueue;
            configure?.Invoke(options);
        });
}
