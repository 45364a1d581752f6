using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Clients;

/// <summary>
/// Each script tests admin requests, a round trip with every codec that the library supports, and a consumer group. KafkaJS does not
/// support zstd.
/// </summary>
[Collection(ClientsCollection.Name)]
public sealed class LibraryTests(BrokerFixture fixture)
{
    private const string DebianPython = "/usr/bin/python3";

    private BrokerProcess Broker => fixture.Broker;

    [BrokerFact(Need.ConfluentPython)]
    public void Confluent_kafka_python_administers_produces_and_consumes() =>
        Run(DebianPython, "python/confluent.py", "none gzip snappy lz4 zstd");

    [BrokerFact(Need.KafkaPython)]
    public void Kafka_python_administers_produces_and_consumes() =>
        Run(DebianPython, "python/kafka_python.py", "None gzip snappy lz4 zstd");

    [BrokerFact(Need.Node)]
    public void Kafkajs_administers_produces_and_consumes() => Run("node", "node/kafkajs.mjs", "none gzip snappy lz4");

    [BrokerFact(Need.Node)]
    public void Platformatic_kafka_administers_produces_and_consumes() => Run("node", "node/platformatic.mjs", "none gzip snappy lz4 zstd");

    [BrokerFact(Need.ConfluentPython)]
    public void Confluent_kafka_python_runs_transactions() => Run(DebianPython, "python/confluent_txn.py", "transactions");

    [BrokerFact(Need.Node)]
    public void Kafkajs_runs_transactions() => Run("node", "node/kafkajs_txn.mjs", "transactions");

    private void Run(string interpreter, string script, string codecs)
    {
        var path = Checkout.At($"tests/Barnabas.Conformance/clients/{script}");
        var result = Command.Run(interpreter, [path, Broker.Bootstrap, fixture.NewName("library")]).Succeeded();
        Assert.StartsWith($"ok {codecs}", result.Text);
    }
}
