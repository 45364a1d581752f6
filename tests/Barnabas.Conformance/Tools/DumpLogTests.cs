using System.Text;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tools;

/// <summary>Checks that Kafka's dump-log and metadata-shell read every file of the broker under test without errors.</summary>
[Collection(ToolsCollection.Name)]
public sealed class DumpLogTests(BrokerFixture fixture)
{
    private static readonly string[] Problems =
    [
        "isvalid: false",
        "Mismatches in",
        "Found",
        "non-consecutive",
        "Could not",
        "Exception",
        "Error",
        "is corrupted",
        "out of range",
    ];

    [BrokerFact(Need.Kafka, Need.Kcat)]
    public void Dump_log_reads_every_file_of_a_used_data_directory()
    {
        using var broker = BrokerProcess.Start(
            new Dictionary<string, string>
            {
                ["log.segment.bytes"] = "1048576",
                ["log.index.interval.bytes"] = "512",
                ["num.partitions"] = "1",
            }
        );
        RunWorkload(broker);
        var running = Directory.EnumerateFiles(broker.DataFolder, "*", SearchOption.AllDirectories).Count();
        broker.Terminate();

        var files = Directory.EnumerateFiles(broker.DataFolder, "*", SearchOption.AllDirectories).Where(IsDumped).Order().ToList();
        foreach (var sameDecoder in files.GroupBy(GetDecoderOption))
        {
            string[] arguments =
            [
                "--files",
                string.Join(',', sameDecoder),
                "--deep-iteration",
                .. sameDecoder.Key is null ? [] : new[] { sameDecoder.Key },
            ];
            var text = fixture.Tools.Run("dump-log", arguments);
            Assert.All(Problems, problem => Assert.DoesNotContain(problem, text));
            Assert.All(sameDecoder, file => Assert.Contains($"Dumping {file}", text));
            if (sameDecoder.Where(HasBatches).ToList() is { Count: > 0 } logs)
            {
                Assert.Equal(sameDecoder.Key is null, LogDumpComparison.AssertSame(logs, text) == 0);
            }
        }

        var kinds = files.Select(Path.GetExtension).ToHashSet();
        Assert.All([".index", ".log", ".snapshot", ".timeindex"], kind => Assert.Contains(kind, kinds));
        Assert.True(running > 10, $"only {running} files");
    }

    [BrokerFact(Need.Kafka, Need.Kcat)]
    public void Metadata_shell_reads_the_metadata_log()
    {
        using var broker = BrokerProcess.Start();
        fixture.Tools.Run("topics", "--bootstrap-server", broker.Bootstrap, "--create", "--topic", "seen", "--config", "retention.ms=4444");
        broker.Terminate();
        using var copy = new TempFolder();
        var log = copy.At("00000000000000000000.log");
        File.Copy(Path.Combine(broker.DataFolder, "__cluster_metadata-0", "00000000000000000000.log"), log);
        MetadataShell.AssertOutput("seen", log, "ls", "/image/topics/byName");
        MetadataShell.AssertOutput("4444", log, "cat", "/image/configs/TOPIC:seen/retention.ms");
    }

    private static bool IsDumped(string file) =>
        Path.GetExtension(file) is ".log" or ".index" or ".timeindex" or ".snapshot" or ".checkpoint";

    private static bool HasBatches(string file) => Path.GetExtension(file) is ".log" || GetDecoderOption(file) is not null;

    /// <summary>Returns the dump-log option that decodes the records of a file, or null.</summary>
    private static string? GetDecoderOption(string file) =>
        (Path.GetFileName(Path.GetDirectoryName(file)!), Path.GetExtension(file)) switch
        {
            ("__cluster_metadata-0", ".log") or (_, ".checkpoint") => "--cluster-metadata-decoder",
            (var name, ".log") when name.StartsWith("__consumer_offsets-") => "--offsets-decoder",
            (var name, ".log") when name.StartsWith("__transaction_state-") => "--transaction-log-decoder",
            _ => null,
        };

    /// <summary>
    /// Writes several segments with all codecs and an idempotent producer, commits group offsets, and changes a configuration.
    /// </summary>
    private void RunWorkload(BrokerProcess broker)
    {
        var lines = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(0, 30_000).Select(number => $"record number {number}\n")));
        foreach (var codec in Kcat.Codecs)
        {
            string[] small = ["-z", codec, "-X", "enable.idempotence=true", "-X", "batch.num.messages=50"];
            Kcat.Produce(broker, $"dump-{codec}", lines, small).Succeeded();
            Kcat.Produce(broker, $"dump-{codec}", "k:v\nk:\n"u8.ToArray(), "-K", ":", "-Z", "-H", "a=b", "-z", codec).Succeeded();
        }

        string[] group = ["-G", "dumpers", "-X", "auto.offset.reset=earliest", "-e", "-q", "dump-none"];
        Command.Run("kcat", ["-b", broker.Bootstrap, .. group]).Succeeded();
        fixture.Tools.Run(
            "configs",
            "--bootstrap-server",
            broker.Bootstrap,
            "--alter",
            "--entity-type",
            "topics",
            "--entity-name",
            "dump-gzip",
            "--add-config",
            "retention.ms=77777777"
        );
    }
}
