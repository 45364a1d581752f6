using System.Diagnostics;
using System.Text.Json;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Clusters;

/// <summary>Tests <c>barnabas start --nodes 3</c> with the default durability settings.</summary>
public sealed class MultiNodeStartTests
{
    private const int RecordsPerStep = 1000;

    [BrokerFact(Need.Kcat)]
    public void Killing_each_node_under_load_loses_no_acknowledged_record()
    {
        using var folder = new TempFolder();
        using var program = ChildProcess.Start(
            Checkout.Program,
            [
                "start",
                "--nodes",
                "3",
                "--listen",
                "0",
                "--data",
                folder.At("data"),
                "--config",
                "broker.session.timeout.ms=2000",
                "--config",
                "broker.heartbeat.interval.ms=500",
                // Use enough partitions for every node to lead some.
                "--config",
                "num.partitions=6",
            ]
        );
        Polling.Until(() => program.HasExited || FindLogLine(program, "ready") is not null);
        var ready = JsonDocument.Parse(FindLogLine(program, "ready") ?? throw new InvalidOperationException(program.Errors)).RootElement;
        var clients = string.Join(',', ready.GetProperty("clients").EnumerateArray().Select(address => address.GetString()));
        using var writer = new NumberWriter(clients, "kept");
        for (var node = 1; node <= 3; node++)
        {
            var recoveredMessage = $"node {node} is ready again";
            WriteUntil(() => writer.Count > node * 50_000);
            Kill(program, node);
            WriteUntil(() => FindLogLine(program, recoveredMessage) is not null);
        }

        writer.Write(RecordsPerStep);
        var read = Command.Run("kcat", ["-b", clients, "-C", "-t", "kept", "-o", "beginning", "-e", "-q"]).Succeeded().Text;
        Assert.Equal(Enumerable.Range(0, writer.Count), read.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(int.Parse).Order());

        program.Signal(ChildProcess.SigTerm);
        Assert.Equal(0, program.WaitForExit());

        // Send in small steps, so that the load continues while nodes stop and restart.
        void WriteUntil(Func<bool> condition) =>
            Polling.Until(() =>
            {
                writer.Send(RecordsPerStep);
                return condition();
            });
    }

    private static string? FindLogLine(ChildProcess program, string message) =>
        program.Output.Split('\n').FirstOrDefault(line => line.Contains($"\"message\":\"{message}\"", StringComparison.Ordinal));

    private static void Kill(ChildProcess program, int node)
    {
        var id = ProcessThreads
            .WaitForChildren(program.Id, count: 3)
            .First(child => File.ReadAllText($"/proc/{child}/cmdline").Contains($"node.id={node}\0", StringComparison.Ordinal));
        using var killed = Process.GetProcessById(id);
        killed.Kill();
    }
}
