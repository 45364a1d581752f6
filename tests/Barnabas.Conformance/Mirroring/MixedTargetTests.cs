using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Mirroring;

/// <summary>Tests a mirror whose target gains a Kafka broker. It is one scenario, because each start of Kafka takes seconds.</summary>
[Trait("Category", "Slow")]
public sealed class MixedTargetTests
{
    private static readonly TopicPartition Orders = new("orders", 0);

    [BrokerFact(Need.Kafka)]
    public async Task Failover_works_with_Kafka_as_the_lowest_broker_which_then_stores_the_records_of_all_new_producers()
    {
        using var source = BrokerProcess.Start(BrokerKind.Barnabas);
        using var target = BrokerProcess.Start(BrokerKind.Barnabas);
        await using var east = new Admin(new AdminOptions { BootstrapServers = source.Bootstrap });
        await using var west = new Admin(new AdminOptions { BootstrapServers = target.Bootstrap });
        await east.Topics.CreateAsync(new NewTopic(Orders.Topic, 1));
        await WriteAsync(source, producers: 3);
        Run(target, $"mirror create dr --from {source.Bootstrap} --topics .*").Succeeded();
        Run(target, "config set broker all barnabas.mirror.dr.sync.interval.ms=100").Succeeded();
        await SynchronizeOffsetAsync(1);

        using var kafka = BrokerProcess.Join(target, 0, BrokerKind.Kafka);
        Polling.Until(() => Run(kafka, "doctor").Text.Contains("would accept writes to the topics of mirror dr", StringComparison.Ordinal));
        await SynchronizeOffsetAsync(2);
        Assert.Contains("mirroring", Run(kafka, "mirror status dr").Succeeded().Text, StringComparison.Ordinal);
        Run(kafka, "mirror promote dr --force --execute").Succeeded();
        Run(kafka, "mirror delete dr --detach --execute").Succeeded();

        await west.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [Orders] = [0] });
        await UntilAsync(async () => (await west.Topics.DescribeAsync(Orders.Topic)).Partitions[0] is { Leader: 0, Replicas: [0] });
        await WriteAsync(kafka, producers: 8);
        Assert.Equal(11, (await west.Topics.GetEndOffsetsAsync([Orders]))[Orders]);

        async Task SynchronizeOffsetAsync(long offset)
        {
            await east.Groups.SetOffsetsAsync("billing", new Dictionary<TopicPartition, GroupOffset> { [Orders] = new(offset) });
            await UntilAsync(async () => (await west.Groups.GetOffsetsAsync("billing")).GetValueOrDefault(Orders)?.Offset == offset);
        }
    }

    private static CommandResult Run(BrokerProcess broker, string line) =>
        Command.Run(Checkout.Program, [.. line.Split(' '), "--brokers", broker.Bootstrap]);

    private static Task UntilAsync(Func<Task<bool>> condition)
    {
        var isMet = false;
        return Polling.Until(() => isMet, async () => isMet = await condition());
    }

    private static async Task WriteAsync(BrokerProcess broker, int producers)
    {
        for (var i = 0; i < producers; i++)
        {
            await using var producer = new Producer<string?, string>(new ProducerOptions { BootstrapServers = broker.Bootstrap });
            await producer.SendAsync(new ProduceRecord<string?, string>(Orders.Topic, null, $"{i}"));
        }
    }
}
