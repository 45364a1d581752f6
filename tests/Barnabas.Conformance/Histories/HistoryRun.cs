using System.Diagnostics;
using Barnabas.Base.Seams;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories;

/// <summary>Records a client history against one broker that is killed with SIGKILL every few seconds. Stateless.</summary>
internal static class HistoryRun
{
    private const int MaxErrorChars = 4 << 20;

    /// <summary>Writes a history to <paramref name="folder"/> and returns the file path and the number of kills.</summary>
    public static (string File, int Kills) Write(HistoryClients clients, string folder, ulong seed, int seconds, BrokerKind kind)
    {
        var file = Path.Combine(folder, "history.jsonl");
        var random = new Randomness(seed);
        using var broker = BrokerProcess.Start(kind, CreateSettings(seed, kind), Path.Combine(folder, "data"));
        using var clientProcess = clients.Start(broker.Bootstrap, "1", file, seed);
        WaitUntilReady(clientProcess);
        var kills = 0;
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < TimeSpan.FromSeconds(seconds) && !clientProcess.HasExited; )
        {
            // The delay between kills is a test input. It does not wait for a condition. Kafka takes longer to restart.
            Thread.Sleep((kind == BrokerKind.Kafka ? 7_000 : 2_000) + random.Next(4_000));
            if (random.Chance(0.15))
            {
                broker.Process.Signal(ChildProcess.SigTerm);
                Thread.Sleep(random.Next(100));
            }

            broker.Kill();
            kills++;
            while (random.Chance(0.2))
            {
                broker.StartAndKill(TimeSpan.FromMilliseconds(random.Next(600)));
                kills++;
            }

            broker.Start();
        }

        StopClients(clientProcess, folder);
        return (file, kills);
    }

    /// <summary>Waits until the clients are ready.</summary>
    public static void WaitUntilReady(ChildProcess clients) =>
        Assert.True(
            SpinWait.SpinUntil(() => clients.HasExited || clients.Output.Contains("ready"), Polling.Limit),
            "the clients did not become ready"
        );

    /// <summary>Stops the clients and waits for them to finish their history.</summary>
    public static void StopClients(ChildProcess clients, string folder)
    {
        clients.WriteLine("stop");
        var code = clients.WaitForExit();
        File.WriteAllText(Path.Combine(folder, "clients.txt"), $"{clients.Output}\n{clients.Errors}");
        Assert.True(code == 0, $"the clients exited with code {code}\n{clients.Errors}");
        Assert.True(
            clients.Errors.Length < MaxErrorChars,
            $"the clients logged too many errors:\n{clients.Errors[..Math.Min(clients.Errors.Length, 2_000)]}"
        );
    }

    /// <summary>Returns settings with short timeouts. Histories with an odd seed also roll a segment every three seconds.</summary>
    public static Dictionary<string, string> CreateSettings(ulong seed, BrokerKind kind)
    {
        var settings = new Dictionary<string, string>
        {
            ["auto.create.topics.enable"] = "false",
            ["group.consumer.heartbeat.interval.ms"] = "500",
            ["group.consumer.min.heartbeat.interval.ms"] = "500",
            ["group.consumer.session.timeout.ms"] = "3000",
            ["group.consumer.min.session.timeout.ms"] = "3000",
            ["group.min.session.timeout.ms"] = "3000",
            ["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = "1000",
        };
        if (kind == BrokerKind.Kafka)
        {
            // After a kill, Kafka cannot start until the controller expires its previous session.
            settings["broker.session.timeout.ms"] = "2000";
            settings["broker.heartbeat.interval.ms"] = "500";
        }

        if (seed % 2 == 1)
        {
            settings["log.roll.ms"] = "3000";
        }

        if (seed % 6 == 4 && kind == BrokerKind.Barnabas)
        {
            settings["barnabas.network.transport"] = "sockets";
        }

        return settings;
    }
}
