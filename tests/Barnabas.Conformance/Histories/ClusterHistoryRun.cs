using System.Diagnostics;
using Barnabas.Base.Seams;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories;

/// <summary>Records a client history against three nodes while injecting a node fault every few seconds. Stateless.</summary>
internal static class ClusterHistoryRun
{
    private const int Nodes = 3,
        DiskMegabytes = 400;

    /// <summary>Writes a history to <paramref name="folder"/> and returns the file path and the number of injected faults.</summary>
    public static (string File, int Faults) Write(HistoryClients clients, string folder, ulong seed, int seconds)
    {
        var file = Path.Combine(folder, "history.jsonl");
        var random = new Randomness(seed);
        using var machines = new VirtualHosts(Nodes);
        using var disk = LoopFileSystem.SkipReason is null ? new LoopFileSystem(DiskMegabytes) : null;
        var nodes = BrokerProcess.StartQuorum(Nodes, CreateSettings(seed), hosts: machines, getDataFolder: id =>
            id == Nodes && disk is not null ? Path.Combine(disk.Path, "data") : Path.Combine(folder, $"data{id}")
        );
        try
        {
            using var clientProcess = clients.Start(string.Join(',', nodes.Select(node => node.Bootstrap)), "all", file, seed);
            HistoryRun.WaitUntilReady(clientProcess);
            var faults = 0;
            for (var watch = Stopwatch.StartNew(); watch.Elapsed < TimeSpan.FromSeconds(seconds) && !clientProcess.HasExited; faults++)
            {
                // The delay between faults is a test input. It does not wait for a condition.
                Thread.Sleep(1_000 + random.Next(4_000));
                InjectFault(random, nodes, machines, disk);
            }

            HistoryRun.StopClients(clientProcess, folder);
            return (file, faults);
        }
        finally
        {
            // Save the node output for diagnosis. The directory is kept if the test fails.
            for (var node = 0; node < nodes.Length; node++)
            {
                File.WriteAllText(
                    Path.Combine(folder, $"node-{node + 1}.txt"),
                    $"{nodes[node].Process.Output}{nodes[node].Process.Errors}"
                );
                nodes[node].Dispose();
            }
        }
    }

    private static void InjectFault(Randomness random, BrokerProcess[] nodes, VirtualHosts machines, LoopFileSystem? disk)
    {
        var index = random.Next(nodes.Length);
        var durationMs = random.Next(random.Chance(0.5) ? 1_000 : 6_000);
        switch (random.Next(disk is null ? 4 : 6))
        {
            case 0:
                nodes[index].Kill();
                Thread.Sleep(durationMs);
                nodes[index].Start();
                break;
            case 1:
                nodes[index].Freeze();
                Thread.Sleep(durationMs);
                nodes[index].Process.Signal(ChildProcess.SigContinue);
                break;
            case 2:
                machines.Isolate(index + 1);
                Thread.Sleep(durationMs);
                machines.Heal();
                break;
            case 3:
                machines.Block(index + 1, 1 + ((index + 1 + random.Next(nodes.Length - 1)) % nodes.Length));
                Thread.Sleep(durationMs);
                machines.Heal();
                break;
            case 4:
                disk!.Freeze(durationMs);
                break;
            default:
                var filler = Path.Combine(disk!.Path, "filler");
                Command.Run("fallocate", ["-l", $"{new DriveInfo(disk.Path).AvailableFreeSpace}", filler]);
                Thread.Sleep(durationMs);
                File.Delete(filler);
                break;
        }
    }

    // Use short timeouts, so that unresponsive nodes are fenced within seconds.
    private static Dictionary<string, string> CreateSettings(ulong seed) =>
        new(HistoryRun.CreateSettings(seed, BrokerKind.Barnabas))
        {
            ["default.replication.factor"] = "3",
            ["min.insync.replicas"] = "2",
            ["offsets.topic.replication.factor"] = "3",
            ["transaction.state.log.replication.factor"] = "3",
            ["transaction.state.log.min.isr"] = "2",
            ["broker.session.timeout.ms"] = "3000",
            ["broker.heartbeat.interval.ms"] = "500",
            ["replica.lag.time.max.ms"] = "3000",
        };
}
