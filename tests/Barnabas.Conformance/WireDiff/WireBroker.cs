using System.Text.Json;
using System.Text.RegularExpressions;
using Barnabas.Conformance.Groups;
using Barnabas.Conformance.Support;
using Barnabas.Conformance.Transactions;
using Barnabas.Shared;

namespace Barnabas.Conformance.WireDiff;

/// <summary>A new broker in the state that the requests in wire/ expect. Owned by the test.</summary>
internal sealed class WireBroker : IDisposable
{
    private static readonly Regex Repeated = new(@"<<(.*?)\*(\d+)>>");

    private readonly TempFolder folder = new();
    private readonly Member live;

    public WireBroker(BrokerKind kind)
    {
        // Retention is disabled because the requests have old timestamps, and each broker would delete their records at a different time.
        Broker = BrokerProcess.Start(
            kind,
            new Dictionary<string, string>
            {
                ["group.min.session.timeout.ms"] = "1000",
                ["log.retention.ms"] = "-1",

                // With the default of one second, a member's epoch would depend on the time between two requests.
                ["group.consumer.assignment.interval.ms"] = "15000",
            }
        );
        SendRequests("setup.jsonl");
        Polling.Until(() => Kcat.List(Broker).Text.Contains("topic \"wire-configs\" with 1 partitions"), "the topics of wire/setup.jsonl");
        using (var connection = new WireClient(Broker.Port))
        {
            new TransactionProducer(connection).Begin("wire-tx");
        }

        live = new Member(Broker.Bootstrap, "wire-two", "wire-live", "range", "live");
        Polling.Until(() => live.Owned?.Length == 2, "the member of wire-live");
    }

    public BrokerProcess Broker { get; }

    /// <summary>Sends the requests of a file in wire/, and returns the result of clients/python/wire_answers.py for each.</summary>
    public List<JsonElement> SendRequests(string file)
    {
        var script = Checkout.At("tests/Barnabas.Conformance/clients/python/wire_answers.py");
        var arguments = new[] { script, WireLab.Folder, Broker.Bootstrap, WireFile(file, folder) };
        var lines = Python(arguments).Succeeded().Text;
        return [.. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonDocument.Parse(line).RootElement)];
    }

    /// <summary>Runs a script with the message schemas of Kafka 4.4, which has the newest versions that Barnabas serves.</summary>
    public static CommandResult Python(params string[] arguments) =>
        Command.Run("/usr/bin/env", [$"KAFKA_LIBS={Path.GetDirectoryName(ApacheKafka.ClassPath44)}", "/usr/bin/python3", .. arguments]);

    /// <summary>Returns the path of a file in wire/.</summary>
    public static string WireFile(string name) => Checkout.At($"tests/Barnabas.Conformance/wire/{name}");

    /// <summary>Copies a file from wire/, expanding each <c>&lt;&lt;TEXT*N&gt;&gt;</c> to N repetitions of the text.</summary>
    public static string WireFile(string name, TempFolder folder)
    {
        var path = folder.At(name);
        File.WriteAllText(
            path,
            Repeated.Replace(File.ReadAllText(WireFile(name)), found =>
                string.Concat(Enumerable.Repeat(found.Groups[1].Value, int.Parse(found.Groups[2].Value)))
            )
        );
        return path;
    }

    public void Dispose()
    {
        live.Dispose();
        Broker.Dispose();
        folder.Dispose();
    }
}
