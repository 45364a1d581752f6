using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>Runs the examples of docs/develop/other-clients.md.</summary>
[Trait("Category", "Slow")]
public sealed class OtherClientsPageTests : IDisposable
{
    private readonly PageRunner _runner = new();

    public void Dispose() => _runner.Dispose();

    [BrokerFact(Need.Kafka)]
    public void Java_example_prints_its_record() =>
        AssertPrintsRecord(
            $"java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 {ApacheKafka.LogOption} -cp '{ApacheKafka.ClassPath}'",
            "Greetings.java",
            Snippets.With("docs/develop/other-clients.md", "class Greetings")
        );

    [BrokerFact(Need.ConfluentPython)]
    public void Python_example_prints_its_record() =>
        AssertPrintsRecord("/usr/bin/python3", "greetings.py", Snippets.With("docs/develop/other-clients.md", "confluent_kafka"));

    [BrokerFact(Need.Node)]
    public void Node_example_prints_its_record()
    {
        Directory.CreateSymbolicLink(_runner.At("node_modules"), Checkout.At("tests/Barnabas.Conformance/clients/node/node_modules"));
        AssertPrintsRecord("node", "greetings.mjs", Snippets.With("docs/develop/other-clients.md", "kafkajs"));
    }

    private void AssertPrintsRecord(string interpreter, string file, string source)
    {
        _runner.Start("barnabas start --listen 9092");
        _runner.Run(Snippets.With("docs/develop/other-clients.md", "topic create"));
        _runner.Write(file, source);
        var expected = Snippets.In("docs/develop/other-clients.md", "text").Single();
        var example = _runner.Launch($"{interpreter} {file}");
        Polling.Until(() => example.HasExited || example.Output.Contains(expected, StringComparison.Ordinal));
        Assert.False(example.HasExited, example.Output + example.Errors);
    }
}
