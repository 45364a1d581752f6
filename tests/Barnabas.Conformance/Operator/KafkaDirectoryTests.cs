using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Operator;

/// <summary>
/// Barnabas must serve a directory that Kafka wrote exactly as Kafka does, after a clean stop or a kill. The directory has compacted
/// topics, every codec, aborted and open transactions, groups of both protocols, and the release's feature levels.
/// With --long, BARNABAS_MAKE_CORPUS=NAME adds the directories to tests/Corpus.
/// </summary>
[Trait("Category", "Slow")]
public sealed class KafkaDirectoryTests
{
    private const int Steps = 150;

    [BrokerTheory(Need.Kafka, Need.LongRun)]
    [InlineData(nameof(BrokerKind.Kafka), true)]
    [InlineData(nameof(BrokerKind.Kafka44), false)]
    [InlineData(nameof(BrokerKind.Kafka44), true)]
    public void Directory_written_by_Kafka_is_served_identically(string kafka, bool isKilled)
    {
        using var folder = new TempFolder();
        using var directory = new ExchangedDirectory(folder.At("data"), Ports.Take());
        var compacting = new Dictionary<string, string>(HistorySettings.BrokerSettings)
        {
            ["log.cleaner.enable"] = "true",
            ["log.cleaner.backoff.ms"] = "200",
            ["log.cleaner.min.cleanable.ratio"] = "0.01",
            ["log.cleaner.dedupe.buffer.size"] = "4194304",
        };
        directory.Start(Enum.Parse<BrokerKind>(kafka), compacting);
        var start = DateTimeOffset.UtcNow.AddMinutes(-50).ToUnixTimeMilliseconds();
        var history = new BrokerHistory(new HistoryOptions(7, start, HasTransactions: true));
        history.Run(Steps, directory.Port);
        using (var kafkaOnly = new KafkaOnlyHistory(directory.Port))
        {
            kafkaOnly.Run();
        }

        history.WaitForLogStartCheckpoint(directory.Path);
        var picture = CaptureWhenStable(directory);
        AssertCoversAllFeatures(picture);
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        directory.Stop(isKilled);
        if (Environment.GetEnvironmentVariable("BARNABAS_MAKE_CORPUS") is { } name)
        {
            Corpus.Pack($"{name}-{kafka}-{(isKilled ? "killed" : "clean")}", directory.Path, nowMs, picture);
        }

        directory.Start(BrokerKind.Barnabas, HistorySettings.BrokerSettings);
        var difference = DumpComparison.AfterRestart(picture, directory.Capture());
        Assert.True(difference.Length == 0, $"{difference}\n{directory.Warnings}");
        Assert.True(history.Retry(directory.Port) > 3, "too few producers to retry");
    }

    /// <summary>Waits until the served data stops changing, because the cleaner and retention run in the background.</summary>
    private static List<string> CaptureWhenStable(ExchangedDirectory directory)
    {
        var watch = System.Diagnostics.Stopwatch.StartNew();
        var before = directory.Capture();
        for (var unchanged = 0; unchanged < 3; )
        {
            Assert.True(watch.Elapsed < Polling.Limit, "the directory keeps changing, or nothing is compacted");
            Thread.Sleep(500); // At least two rounds of the cleaner.
            var after = directory.Capture();
            unchanged = after.SequenceEqual(before) && IsCompacted(after) ? unchanged + 1 : 0;
            before = after;
        }

        return before;
    }

    private static void AssertCoversAllFeatures(List<string> picture)
    {
        Assert.Contains(picture, line => line.StartsWith("aborted ", StringComparison.Ordinal) && line.Contains('@'));
        var producers = picture.Where(line => line.StartsWith("producer ", StringComparison.Ordinal));
        Assert.Contains(producers, line => !line.EndsWith("open=-1", StringComparison.Ordinal));
        Assert.Contains(picture, line => line.StartsWith("offset newer-group ", StringComparison.Ordinal));
        for (var codec = 0; codec <= 4; codec++)
        {
            Assert.Contains(picture, line => line.StartsWith("batch ", StringComparison.Ordinal) && line.Contains($" attributes={codec} "));
        }
    }

    // Compacted batches keep their offset range but lose records.
    private static bool IsCompacted(List<string> picture)
    {
        var offsets = picture
            .Where(line => line.StartsWith("batch compacted", StringComparison.Ordinal))
            .Select(line => line.Split(' ')[2].Split('-'))
            .Sum(ends => long.Parse(ends[1]) - long.Parse(ends[0]) + 1);
        return picture.Count(line => line.StartsWith("record compacted", StringComparison.Ordinal)) < offsets;
    }
}
