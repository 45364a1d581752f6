using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Operator;

/// <summary>
/// A program that cannot replay the shared journal must refuse a directory that has one. After <c>barnabas log replay</c> or a clean
/// shutdown, it must serve every record.
/// </summary>
[Trait("Category", "Slow")]
public sealed class JournalExchangeTests
{
    [BrokerFact(Need.Kafka)]
    public void Kafka_refuses_a_journal_and_serves_the_replayed_directory() =>
        Exchange((folder, port) => BrokerProcess.Start(BrokerKind.Kafka, HistorySettings.BrokerSettings, folder, port));

    [BrokerFact(Need.ReleaseHistory, Need.LongRun)]
    public void Earlier_release_refuses_a_journal_and_serves_the_replayed_directory() =>
        Exchange(
            (folder, port) =>
                BrokerProcess.Start(
                    BrokerKind.Barnabas,
                    HistorySettings.BrokerSettings,
                    folder,
                    port,
                    program: ReleasedProgram.PathBeforeJournal
                )
        );

    [BrokerFact]
    [ConfigKey("barnabas.log.journal"), ConfigKey("barnabas.log.journal.checkpoint.ms")]
    public void Clean_shutdown_removes_the_journal()
    {
        using var broker = StartWithJournal(out var picture);
        var inUse = Command.Run(Checkout.Program, ["log", "replay", broker.DataFolder]);
        Assert.Equal(1, inUse.ExitCode);
        Assert.Contains("in use by another broker", inUse.Errors);
        Assert.Equal(0, broker.Terminate());
        Assert.False(HasJournal(broker));
        Assert.Contains("no shared journal", Command.Run(Checkout.Program, ["log", "replay", broker.DataFolder]).Succeeded().Text);
        broker.Start();
        Assert.Equal("", DumpComparison.AfterRestart(picture, BrokerDump.Capture(broker.Port)));
    }

    [BrokerFact]
    public void Dump_includes_the_records_of_the_journal_and_changes_nothing()
    {
        using var broker = StartWithJournal(out _);
        broker.Kill();
        var segment = Directory
            .GetFiles(broker.DataFolder, "*.log", SearchOption.AllDirectories)
            .Order(StringComparer.Ordinal)
            .ToDictionary(path => path, path => new FileInfo(path).Length);
        string[] paths = [broker.DataFolder, .. segment.Keys.Select(path => Path.GetDirectoryName(path)!).Distinct(), .. segment.Keys];
        var fingerprint = FolderFingerprint.Compute(broker.DataFolder);
        var dump = Command.Run(Checkout.Program, ["log", "dump", "-o", "jsonl", .. paths]).Succeeded().Text;
        Assert.Contains("barnabas log replay", Command.Run(Checkout.Program, ["log", "verify", paths[^1]]).Text);
        Assert.Equal(fingerprint, FolderFingerprint.Compute(broker.DataFolder));

        Command.Run(Checkout.Program, ["log", "replay", broker.DataFolder]).Succeeded();
        Assert.Contains(segment, before => new FileInfo(before.Key).Length > before.Value);
        Assert.Equal(Command.Run(Checkout.Program, ["log", "dump", "-o", "jsonl", .. paths]).Succeeded().Text, dump);
    }

    [BrokerFact]
    public void Dump_fails_if_it_cannot_read_the_journal()
    {
        using var broker = StartWithJournal(out _);
        broker.Kill();
        File.WriteAllText(Directory.GetFiles(Path.Join(broker.DataFolder, "barnabas-journal"))[0], new string('x', 100));
        var dump = Command.Run(Checkout.Program, ["log", "dump", "-o", "jsonl", broker.DataFolder]);
        Assert.Equal((1, true), (dump.ExitCode, dump.Output.Length > 0));
        Assert.Contains("are omitted, because it cannot be read", dump.Errors);
    }

    private static void Exchange(Func<string, int, BrokerProcess> startOther)
    {
        using var broker = StartWithJournal(out var picture);
        broker.Kill();
        Assert.Contains(
            "barnabas-journal",
            Assert.Throws<InvalidOperationException>(() => startOther(broker.DataFolder, broker.ControllerPort)).Message
        );
        Assert.Contains("barnabas log replay", Command.Run(Checkout.Program, ["log", "verify", broker.DataFolder]).Text);
        Assert.Matches("replayed [1-9]", Command.Run(Checkout.Program, ["log", "replay", broker.DataFolder]).Succeeded().Text);
        Assert.False(HasJournal(broker));

        // A crash can also leave the markers of a move, which the other program must ignore.
        foreach (var partition in Directory.GetDirectories(broker.DataFolder).Where(path => !path.Contains("__cluster_metadata")))
        {
            File.WriteAllText(Path.Join(partition, "barnabas-moved"), "");
        }

        using var other = startOther(broker.DataFolder, broker.ControllerPort);
        Assert.Equal("", DumpComparison.AfterRestart(picture, BrokerDump.Capture(other.Port)));
    }

    private static BrokerProcess StartWithJournal(out List<string> picture)
    {
        var broker = BrokerProcess.Start(
            BrokerKind.Barnabas,
            new Dictionary<string, string>(HistorySettings.BrokerSettings)
            {
                ["barnabas.log.journal"] = "on",
                ["barnabas.log.journal.checkpoint.ms"] = $"{int.MaxValue}",
            }
        );
        try
        {
            var start = DateTimeOffset.UtcNow.AddMinutes(-30).ToUnixTimeMilliseconds();
            var history = new BrokerHistory(new HistoryOptions(3, start, HasTransactions: true));
            history.Run(60, broker.Port);
            history.WaitForLogStartCheckpoint(broker.DataFolder);
            picture = BrokerDump.Capture(broker.Port);
            Assert.True(HasJournal(broker));
            return broker;
        }
        catch
        {
            broker.Dispose();
            throw;
        }
    }

    private static bool HasJournal(BrokerProcess broker) => Directory.Exists(Path.Join(broker.DataFolder, "barnabas-journal"));
}
