using System.Diagnostics;
using System.Net;
using System.Text.Json;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.App.LocalCluster;

/// <summary>Tests <c>barnabas start --nodes 3</c>, which runs a supervisor and three child processes.</summary>
public sealed class LocalClusterStarterTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private readonly TempFolder _folder = new();
    private readonly List<Process> _supervisors = [];

    private string Data => _folder.At("data");

    public void Dispose()
    {
        // A supervisor is still running if its test has failed.
        foreach (var supervisor in _supervisors)
        {
            supervisor.Kill(entireProcessTree: true);
            supervisor.WaitForExit();
            supervisor.Dispose();
        }

        _folder.Dispose();
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Nodes_stop_cleanly_and_restart_with_their_data()
    {
        var clusters = new HashSet<string>();
        for (var start = 0; start < 2; start++)
        {
            var process = Start();
            var clients = GetClientAddresses(await WaitForMessage(process, "ready"));
            Assert.Equal(3, clients.Length);
            foreach (var address in clients)
            {
                using var client = new TestClient(address);
                var topic = Polling.Retry(
                    () => GetTopic(client),
                    found => found.Partitions.Count == 0 || found.Partitions[0].IsrNodes.Count < 3
                );
                Assert.Equal((1, 3), (topic.Partitions.Count, topic.Partitions[0].ReplicaNodes.Count));
            }

            // A terminal sends SIGINT to the whole process group. Tests that run in the background ignore SIGINT, and their children
            // inherit that.
            var children = GetChildren(process);
            Array.ForEach(children, id => SendSignal("INT", id));
            SendSignal(IgnoresSignal(process, 2) ? "TERM" : "INT", process.Id);
            await process.WaitForExitAsync().WaitAsync(Timeout);
            Assert.Equal((0, ""), (process.ExitCode, await process.StandardError.ReadToEndAsync()));
            for (var node = 1; node <= 3; node++)
            {
                var folder = Path.Combine(Data, $"node-{node}");
                Assert.True(File.Exists(Path.Combine(folder, ".kafka_cleanshutdown")));
                clusters.Add(File.ReadLines(Path.Combine(folder, "meta.properties")).First(line => line.StartsWith("cluster.id=")));
            }
        }

        Assert.Single(clusters);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Killed_node_is_restarted_and_no_node_outlives_the_supervisor()
    {
        var process = Start();
        await WaitForMessage(process, "ready");
        var victim = GetChildren(process).First(id => File.ReadAllText($"/proc/{id}/cmdline").Contains("node.id=2\0"));
        SendSignal("KILL", victim);
        Assert.Equal(
            "warn",
            (await WaitForMessage(process, "node 2 exited on signal 9; restarting it in 1 s while the other nodes keep running"))
                .GetProperty("level")
                .GetString()
        );
        await WaitForMessage(process, "node 2 is ready again");

        // A node that is terminated individually does not wait for the other nodes.
        SendSignal("TERM", GetChildren(process).First());
        await WaitForMessage(process, "with exit code 0; restarting it in 1 s while the other nodes keep running");
        await WaitForMessage(process, "is ready again");

        var children = GetChildren(process);
        process.Kill();
        try
        {
            Polling.Until(() => !children.Any(IsRunning));
        }
        finally
        {
            Array.ForEach(Array.FindAll(children, IsRunning), id => SendSignal("KILL", id));
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Startup_error_is_reported_once()
    {
        var process = Start("--config", "node.id=7");
        var errors = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(1, process.ExitCode);
        Assert.Contains("node.id cannot be set for 3 nodes", Assert.Single(errors.TrimEnd('\n').Split('\n')));

        // Only the nodes detect this error, not the supervisor.
        Directory.CreateDirectory(Path.Combine(Data, "node-1", "strange"));
        Directory.CreateDirectory(Path.Combine(Data, "node-2", "strange"));
        Directory.CreateDirectory(Path.Combine(Data, "node-3", "strange"));
        var second = Start();
        errors = await second.StandardError.ReadToEndAsync();
        await second.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(1, second.ExitCode);
        Assert.Contains("strange", Assert.Single(errors.TrimEnd('\n').Split('\n')));
    }

    private Process Start(params string[] extraArguments)
    {
        _supervisors.Add(ProgramTests.Start(["start", "--nodes", "3", "--listen", "0", "--data", Data, .. extraArguments]));
        return _supervisors[^1];
    }

    // The first request creates the topic, because automatic topic creation is enabled.
    private static MetadataResponse.MetadataResponseTopic GetTopic(TestClient client) =>
        client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "t" }], AllowAutoTopicCreation = true }, 12).Topics[0];

    private static IPEndPoint[] GetClientAddresses(JsonElement ready) =>
        [.. ready.GetProperty("clients").EnumerateArray().Select(address => IPEndPoint.Parse(address.GetString()!))];

    private static async Task<JsonElement> WaitForMessage(Process process, string message)
    {
        while (true)
        {
            var line = JsonDocument.Parse((await process.StandardOutput.ReadLineAsync().WaitAsync(Timeout))!).RootElement;
            if (line.GetProperty("message").GetString()!.EndsWith(message, StringComparison.Ordinal))
            {
                return line;
            }
        }
    }

    private static bool IgnoresSignal(Process process, int signal)
    {
        var line = File.ReadLines($"/proc/{process.Id}/status").First(line => line.StartsWith("SigIgn:", StringComparison.Ordinal));
        return (Convert.ToUInt64(line[7..].Trim(), 16) & (1UL << (signal - 1))) != 0;
    }

    private static int[] GetChildren(Process process) => ProcessThreads.WaitForChildren(process.Id, count: 3);

    // A zombie process has an empty command line.
    private static bool IsRunning(int process)
    {
        try
        {
            return File.ReadAllText($"/proc/{process}/cmdline").Length > 0;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private static void SendSignal(string signal, int process)
    {
        using var kill = Programs.Start("kill", [$"-{signal}", $"{process}"]);
        kill.WaitForExit();
    }
}
