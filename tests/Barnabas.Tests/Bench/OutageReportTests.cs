using Barnabas.Shared;
using Barnabas.Tests.App;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Bench;

/// <summary>Tests how bench/compare merges and renders the results of outages, and runs short ones.</summary>
[Trait("Category", "Slow")]
public sealed class OutageReportTests : IDisposable
{
    private const string Readme = "README.md",
        Manual = "docs/reference/benchmarks.md",
        FullResults = "bench/RESULTS.md";

    private static readonly string Compare = Checkout.At(
        $"bench/Barnabas.Compare/bin/{new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name}/net11.0/Barnabas.Compare.dll"
    );

    private readonly TempFolder _folder = new();

    public OutageReportTests()
    {
        Directory.CreateDirectory(_folder.At("bench"));
        Directory.CreateDirectory(_folder.At("docs/reference"));
        WritePage(Readme, "headlines");
        WritePage(Manual, "losses");
        WritePage(FullResults, "outages", "disk-outages");
    }

    public void Dispose() => _folder.Dispose();

    [PeerTheory(Need.Unix)]
    [InlineData("java_write_s=20", "java_write_s=10", "| 20 s | 10 s | 0.5 |")]
    [InlineData("java_write_s=90+", "java_write_s=16", "| over 90 s | 16 s |  |")]
    [InlineData("lost_records=3 java_write_s=90+", "lost_records=0 java_write_s=1", "records | 3 | 0 |  |")]
    [InlineData("java_write_s=0.9", "java_write_s=0.2", null), InlineData("java_write_s=63", "java_write_s=60", null)]
    [InlineData("java_write_s=99+", "java_write_s=60+", null), InlineData("java_write_s=70", "java_write_s=60+", null)]
    [InlineData("lost_records=0", "lost_records=0", null), InlineData("lost_records=0", "lost_records=5", null)]
    public void Outage_is_a_loss_only_if_a_figure_is_clearly_worse(string ours, string kafka, string? row)
    {
        Publish("full-leader", ours, kafka).Succeeded();
        Assert.Contains(row ?? "No median in the stored results is worse", Read(Manual));
        Assert.Equal(row is not null, Read(Readme).Contains("In 1 of 1 outages", StringComparison.Ordinal));
        Assert.Equal(row is not null, Read(FullResults).Contains("**(loss)**", StringComparison.Ordinal));
        Assert.DoesNotMatch("∞|Infinity|NaN|times worse", Read(Readme) + Read(Manual) + Read(FullResults));
    }

    [PeerFact(Need.Unix)]
    public void Overview_has_the_longest_pause_although_a_shorter_one_did_not_end()
    {
        Publish("full-leader", "java_write_s=60 librdkafka_read_s=6+", "java_write_s=90+").Succeeded();
        Assert.Contains("| One disk is full: leader | over 60 s | over 90 s |", Read(FullResults));
    }

    [PeerFact(Need.Unix)]
    public void Headline_states_both_figures_of_a_loss_without_a_ratio()
    {
        Publish("start", "start_ms=5", "start_ms=0", rounds: 3).Succeeded();
        Assert.Contains("is 5 ms instead of 0 ms.", Read(Readme));
    }

    [PeerFact(Need.Unix)]
    public void Run_without_Kafka_keeps_the_published_figures_of_Kafka_from_the_same_machine()
    {
        const string Ours = "observed_s=20 librdkafka_write_s=0.4 librdkafka_read_s=5.4 java_write_s=30 java_read_s=3 diagnosed=1 exits=0";
        Assert.Contains("it needs the figures of Kafka", Publish("full-leader", Ours, kafka: null).Errors);

        const string Kafka = "observed_s=90 librdkafka_write_s=16 librdkafka_read_s=89.7+ java_write_s=16 java_read_s=17 duplicates=17685";
        Publish("full-leader", ours: null, Kafka).Succeeded();
        Assert.Contains("| One disk is full: leader | Not measured | over 89 s; duplicates: 17,685 |  |", Read(FullResults));
        Assert.Matches("No result is published for .*`full-leader`", Read(FullResults));
        Assert.Contains("it needs the figures of Kafka", Publish("full-leader", Ours, kafka: null, machine: "Other").Errors);

        Publish("full-leader", Ours, kafka: null).Succeeded();
        Assert.Contains("| One disk is full: leader **(loss)** | 30 s | over 89 s; duplicates: 17,685 | Yes |", Read(FullResults));
        Assert.Contains("| `full-leader`: One disk is full: leader | Barnabas | <1 / 5 | **30** / 3 |", Read(FullResults));
        Assert.Contains("| | Kafka | 16 / over 89 | 16 / 17 |", Read(FullResults));

        Publish("full-leader", ours: null, "observed_s=50 java_write_s=40").Succeeded();
        Assert.Contains("| One disk is full: leader | 30 s | 40 s | Yes |", Read(FullResults));
    }

    [PeerTheory(Need.Unix)]
    [InlineData("--only outages,small --parallel 2", "apply only to outages, but small is selected")]
    [InlineData("--only small --only-kafka", "apply only to outages, but small is selected")]
    [InlineData("--only outages --only-kafka --no-kafka", "exclude each other")]
    public void Invalid_selection_is_rejected(string arguments, string message)
    {
        var result = Run(arguments.Split(' '));
        Assert.Equal(2, result.ExitCode);
        Assert.Contains(message, result.Errors);
    }

    [PeerFact(Need.Linux, Need.Root, Need.Kafka, Need.LongRun)]
    public void Concurrent_outages_lose_no_record_and_leave_nothing_behind()
    {
        string[] files = ["--program", ProgramTests.Program, "--data", _folder.At("data"), "--output", _folder.At("results.json")];
        var result = Run([.. files, "--no-kafka", "--parallel", "2", "--only", "disk-error,wiped"]).Succeeded();
        Assert.SkipWhen(result.Errors.Contains("compare: skipped", StringComparison.Ordinal), "This machine cannot mount a loop device.");
        foreach (var outage in (string[])["disk-error", "wiped"])
        {
            Assert.Matches($@"(?m)^{outage} +No writes, Java client +barnabas \d", result.Text);
            Assert.Matches($"(?m)^{outage} +Lost, unreadable or altered records +barnabas 0$", result.Text);
            Assert.Matches($"(?m)^{outage} +Records stored twice +barnabas 0$", result.Text);
        }

        Assert.Matches("(?m)^disk-error +Doctor names the node +barnabas 1$", result.Text);
        Assert.Matches(@"(?m)^wiped +Segments rewritten by the repair +barnabas 3\.\d+ MiB$", result.Text);
        Assert.Empty(Directory.GetFileSystemEntries(_folder.At("data")));
        Assert.DoesNotContain(_folder.Path, File.ReadAllText("/proc/mounts"));
    }

    private static CommandResult Run(string[] arguments) => Command.Run("dotnet", [Compare, .. arguments], limit: TimeSpan.FromMinutes(10));

    private string Read(string page) => File.ReadAllText(_folder.At(page));

    private void WritePage(string page, params string[] blocks) =>
        File.WriteAllText(_folder.At(page), string.Concat(blocks.Select(block => $"<!-- bench/compare: {block} -->\n<!-- end -->\n")));

    /// <summary>Publishes figures of the form KEY=VALUE. A plus sign after the value marks a period that did not end.</summary>
    private CommandResult Publish(string workload, string? ours, string? kafka, int rounds = 1, string machine = "Test")
    {
        string? Encode(string program, string? figures)
        {
            var members =
                from figure in figures?.Split(' ') ?? []
                let parts = figure.TrimEnd('+').Split('=')
                let flag = figure.EndsWith('+') ? $", \"{parts[0]}_unfinished\": [1]" : ""
                select $"\"{parts[0]}\": [{string.Join(',', Enumerable.Repeat(parts[1], rounds))}]{flag}";
            return figures is null ? null : $"\"{program}\": {{{string.Join(',', members)}}}";
        }

        var build = ours is null ? "null" : """{"version": "1.2.3", "isNative": true}""";
        var peer = kafka is null ? "" : "\"kafka\": \"4.0\", \"heapMiB\": 2048,";
        var programs = string.Join(',', new[] { Encode("barnabas", ours), Encode("kafka", kafka) }.OfType<string>());
        File.WriteAllText(
            _folder.At("part.json"),
            $$"""
            {"workloads": {"{{workload}}": {"machine": "{{machine}}", "scale": 1, "warmUpLimitSeconds": 180, "barnabas": {{build}}, {{peer}}
              "rounds": { {{programs}} } } } }
            """
        );
        return Run(["--checkout", _folder.Path, "--from", _folder.At("part.json"), "--publish"]);
    }
}
