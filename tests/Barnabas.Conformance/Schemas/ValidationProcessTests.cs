using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Schemas;

public sealed class ValidationProcessTests
{
    private static readonly string CreateTopic = Snippets.With("docs/develop/schema-validation.md", "topic create").Trim()[
        "barnabas ".Length..
    ];

    private readonly RegistryHttp _registry = new();

    [ProgramFact]
    [Trait("Category", "Slow")]
    public async Task Broker_without_the_REST_API_validates_payloads()
    {
        using var broker = BrokerProcess.Start(_registry.Settings);
        Run(broker, CreateTopic).Succeeded();
        await _registry.RegisterAsync("orders-value", "\"int\"");
        using var other = BrokerProcess.Join(broker, 2, changes: new Dictionary<string, string> { ["barnabas.registry.listen"] = "off" });
        await MoveAsync(broker, 2);
        await using var producer = new Producer<string?, byte[]>(new ProducerOptions { BootstrapServers = other.Bootstrap });

        await producer.SendAsync(new ProduceRecord<string?, byte[]>("orders", null, [0, 0, 0, 0, 1, 2]));
        var error = await Assert.ThrowsAnyAsync<BarnabasException>(async () =>
            await producer.SendAsync(new ProduceRecord<string?, byte[]>("orders", null, [0, 0, 0, 0, 1, 2, 2]))
        );

        Assert.Equal(ErrorCode.InvalidRecord, error.Error);
        Assert.Contains("does not match that schema", error.Message);
    }

    [ProgramFact(Need.Kafka)]
    [Trait("Category", "Slow")]
    public async Task Doctor_reports_a_validated_topic_on_Kafka()
    {
        using var broker = BrokerProcess.Start(_registry.Settings);
        Run(broker, CreateTopic).Succeeded();
        using var kafka = BrokerProcess.Join(broker, 2, BrokerKind.Kafka);
        Assert.DoesNotContain("validates no schemas", Run(kafka, "doctor").Text);

        await MoveAsync(broker, 2);
        Polling.Until(() => Run(kafka, "doctor").Text.Contains("validates no schemas while it leads a partition of orders"));
    }

    private static async Task MoveAsync(BrokerProcess broker, int node)
    {
        await using var admin = new Admin(new AdminOptions { BootstrapServers = broker.Bootstrap });
        await admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new("orders", 0)] = [node] });
        await Polling.Until(async () => (await admin.Topics.DescribeAsync("orders")).Partitions[0].Leader == node);
    }

    private static CommandResult Run(BrokerProcess broker, string line) =>
        Command.Run(Checkout.Program, [.. line.Split(' '), "--brokers", broker.Bootstrap]);
}
