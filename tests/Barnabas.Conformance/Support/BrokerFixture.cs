using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>Shares one broker and Kafka's tools among the tests of a collection, which run sequentially.</summary>
public class BrokerFixture : IDisposable
{
    private readonly Lazy<BrokerProcess> broker = new(StartBroker);
    private readonly Lazy<KafkaTools> tools = new(() => new KafkaTools());
    private int names;

    /// <summary>The broker, started on first use.</summary>
    internal BrokerProcess Broker => broker.Value;

    /// <summary>Kafka's tools, started on first use.</summary>
    internal KafkaTools Tools => tools.Value;

    /// <summary>Returns a topic or group name that is unique on this broker.</summary>
    internal string NewName(string stem) => $"{stem}-{Interlocked.Increment(ref names)}";

    /// <summary>Runs a tool against this broker.</summary>
    internal string RunTool(string name, params string[] arguments) =>
        Tools.Run(name, ["--bootstrap-server", Broker.Bootstrap, .. arguments]);

    /// <summary>
    /// Reruns a tool until its output is as expected, at most 20 times, because brokers apply metadata slightly after the controller.
    /// </summary>
    internal string RunToolUntil(Func<string, bool> isExpected, string name, params string[] arguments)
    {
        for (var tries = 1; ; tries++)
        {
            var text = RunTool(name, arguments);
            if (isExpected(text) || tries == 20)
            {
                return text;
            }
        }
    }

    /// <summary>Runs a tool against this broker with the given standard input.</summary>
    internal string RunToolWithInput(string input, string name, params string[] arguments) =>
        Tools.RunWithInput(input, name, ["--bootstrap-server", Broker.Bootstrap, .. arguments]).Succeeded().Text;

    public void Dispose()
    {
        if (tools.IsValueCreated)
        {
            tools.Value.Dispose();
        }

        if (broker.IsValueCreated)
        {
            broker.Value.Dispose();
        }

        GC.SuppressFinalize(this);
    }

    private static BrokerProcess StartBroker() => BrokerProcess.Start();
}

/// <summary>The tests with third-party clients share one broker.</summary>
[CollectionDefinition(Name)]
public sealed class ClientsCollection : ICollectionFixture<BrokerFixture>
{
    public const string Name = "clients";
}

/// <summary>The tests with Kafka's tools share one broker and one JVM.</summary>
[CollectionDefinition(Name)]
public sealed class ToolsCollection : ICollectionFixture<BrokerFixture>
{
    public const string Name = "tools";
}
