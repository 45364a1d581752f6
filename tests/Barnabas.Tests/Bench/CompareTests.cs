using System.Diagnostics;
using System.Reflection;
using System.Text.Json;
using System.Xml.Linq;
using Barnabas.Shared;
using Barnabas.Tests.App;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Bench;

/// <summary>Runs the program behind bench/compare with tiny workloads. No test asserts a speed.</summary>
[Trait("Category", "Slow")]
public sealed class CompareTests : IDisposable
{
    private const string Manual = "docs/reference/benchmarks.md";
    private const string FullResults = "bench/RESULTS.md";
    private const string Conditions = """
        "machine": "Test", "kafka": "4.0", "scale": 1, "seconds": 20, "heapMiB": 2048, "warmUpLimitSeconds": 180,
        "barnabas": {"version": "1.2.3", "commit": "abcd1234", "isNative": true}
        """;

    private static readonly string Compare = Checkout.At(
        $"bench/Barnabas.Compare/bin/{new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name}/net11.0/Barnabas.Compare.dll"
    );

    private static readonly string[] Smallest = ["--scale", "0.002", "--rounds", "1", "--warm-up", "0"];

    private readonly TempFolder _folder = new();

    private string[] Measuring =>
        ["--no-kafka", "--program", ProgramTests.Program, "--data", _folder.At("data"), "--output", _folder.At("results.json")];

    public void Dispose() => _folder.Dispose();

    [PeerFact(Need.Unix)]
    public void Tables_and_charts_match_the_stored_results() => Run("--check").Succeeded();

    [Fact]
    public void Benchmark_page_has_at_most_3000_words() =>
        Assert.InRange(
            File.ReadAllText(Checkout.At(Manual)).Split([' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries).Length,
            1,
            3000
        );

    [Fact]
    public void Full_results_have_a_row_for_every_stored_workload()
    {
        using var json = JsonDocument.Parse(File.ReadAllText(Checkout.At("bench/results.json")));
        var page = File.ReadAllText(Checkout.At(FullResults));
        Assert.All(json.RootElement.GetProperty("workloads").EnumerateObject(), workload =>
            Assert.Contains($"| `{workload.Name}`: ", page)
        );
    }

    [Theory]
    [InlineData(null, null, true), InlineData(null, 5.0, true), InlineData(null, 6.0, false)]
    [InlineData(1, 0.0, false), InlineData(2, null, true), InlineData(2, 6.0, false)]
    public void Warm_up_awaits_the_compiler_also_without_a_CPU_cost(int? flatRuns, double? compilerPercent, bool isWarm)
    {
        var method = Assembly.LoadFrom(Compare).GetType("Barnabas.Compare.WarmUp")!.GetMethod("IsWarm")!;
        Assert.Equal(isWarm, method.Invoke(null, [flatRuns, compilerPercent]));
    }

    [PeerFact(Need.Unix)]
    public void Publishing_merges_a_partial_run_and_an_edited_table_fails_the_check()
    {
        var checkout = CopyCheckout();
        File.WriteAllText(
            Path.Combine(checkout, "bench/results.json"),
            """
            {"workloads": {"small": {"machine": "Old", "scale": 1, "rounds": {}}, "fanout": {"machine": "Old", "scale": 1, "rounds": {}},
              "read-wide": {"machine": "Old", "scale": 1, "rounds": {}}}}
            """
        );
        File.WriteAllText(
            _folder.At("part.json"),
            """
            {"workloads": {"read": {CONDITIONS, "rounds": {
              "barnabas": {"cpu_s_per_gb": [9, 1234.5, 7]}, "kafka": {"cpu_s_per_gb": [27]}, "baseline": {"cpu_s_per_gb": [1]}}},
              "start": {CONDITIONS, "rounds": {
                "barnabas": {"start_ms": [9, 9, 9]}, "kafka": {"start_ms": [27]}}},
              "openmessaging": {CONDITIONS,
                "warmUp": {"seconds": 180, "isCutShort": true}, "rounds": {
                "barnabas": {"p99_ms": [800, 800, 800]}, "kafka": {"p99_ms": [2]}}}}}
            """.Replace("CONDITIONS", Conditions).ReplaceLineEndings("\r\n"),
            System.Text.Encoding.UTF8
        );
        Run("--checkout", checkout, "--from", _folder.At("part.json"), "--publish").Succeeded();

        var (readme, stored) = (Path.Combine(checkout, "README.md"), File.ReadAllText(Path.Combine(checkout, "bench/results.json")));
        Assert.Contains("first response | 9 ms | 27 ms |", File.ReadAllText(readme));
        Assert.Contains("| 9 s (7–1,230) | 27 s | 3 |", File.ReadAllText(Path.Combine(checkout, FullResults)));
        Assert.Matches(
            @"(?s)cut short\) \| 800 ms \| 2 ms \|.*first response.*Barnabas 1.2.3 \(checkout abcd1234\).*loses.*is 400.0 times worse",
            File.ReadAllText(readme)
        );
        Assert.Matches(
            @"compare: losses -->[^<]*`openmessaging`[^<]*3 of 20 s[^<]*2,048 MiB[^<]*cut short in `openmessaging`",
            File.ReadAllText(Path.Combine(checkout, Manual))
        );
        Assert.Matches(@"\| 3 of 20 s \|.*180 s, cut short", File.ReadAllText(Path.Combine(checkout, FullResults)));
        var chart = XDocument.Load(Path.Combine(checkout, "bench/charts/cpu.svg"));
        Assert.Contains(chart.Descendants(), text => text.Value == "27 s");
        Assert.Contains("\"small\"", stored);
        Assert.DoesNotContain("baseline", stored);

        File.WriteAllText(_folder.At("part.json"), File.ReadAllText(_folder.At("part.json")).Replace(": 20,", ": 19,"));
        Assert.Contains("cannot publish openmessaging", Run("--checkout", checkout, "--from", _folder.At("part.json"), "--publish").Errors);

        File.WriteAllText(readme, File.ReadAllText(readme).Replace("| 9 ms |", "| 1 ms |"));
        var check = Run("--checkout", checkout, "--check");
        Assert.Equal(1, check.ExitCode);
        Assert.StartsWith("compare: README.md differs from bench/results.json", check.Errors);
    }

    [PeerFact(Need.Unix)]
    public void Rates_are_plotted_and_the_highest_one_below_the_latency_limit_is_stated()
    {
        var checkout = CopyCheckout();
        File.WriteAllText(
            Path.Combine(checkout, "bench/results.json"),
            """
            {"workloads": {
              "rate-500": {CONDITIONS, "rounds": {"barnabas": {"p99_ms": [0, 2, 900]}, "kafka": {"p99_ms": [50, 50, 1]}}},
              "rate-2000": {CONDITIONS, "rounds": {"barnabas": {"p99_ms": [49, 49, 49]}, "kafka": {"p99_ms": [1e9, 1e9, 1e9]}}},
              "rate-10000": {CONDITIONS, "rounds": {"barnabas": {"p99_ms": [51, 51, 51], "delivered_per_s": [9499]}}}}}
            """.Replace("CONDITIONS", Conditions)
        );
        Run("--checkout", checkout, "--from", Path.Combine(checkout, "bench/results.json"), "--publish").Succeeded();
        Assert.Matches(
            @"below 50 ms \| 2,000 \(no result at 5,000\) \| None \(50 ms at 500\) \|\n.*below 1,000 ms \| 10,000 .* \| 500 ",
            File.ReadAllText(Path.Combine(checkout, FullResults))
        );

        // A value outside an axis is drawn at its end.
        var shapes = XDocument.Load(Path.Combine(checkout, "bench/charts/rates.svg")).Descendants().ToList();
        var curves = shapes.Attributes("points");
        Assert.Equal("465.4", Assert.Single(shapes, shape => shape.Attribute("fill")?.Value == "white").Attribute("cx")?.Value);
        Assert.Equal(["315,278.8 384.6,217.6 465.4,216.9", "315,217.2 384.6,72"], curves.Select(points => points.Value));
    }

    [PeerFact(Need.Unix)]
    public void Pages_name_what_has_no_published_result()
    {
        var checkout = CopyCheckout();
        var manual = Path.Combine(checkout, Manual);
        File.WriteAllText(
            manual,
            "<!-- bench/compare: shares -->\nEarlier\n<!-- end -->\n<!-- bench/compare: unmeasured -->\n<!-- end -->"
        );
        Publish(checkout, Conditions, "share-1").Succeeded();
        Assert.Matches(
            @"(?s)\| `share-1`.*No result is published for `share-16`.*lack published results.*`shares`",
            File.ReadAllText(manual)
        );
        Assert.DoesNotContain("Earlier", File.ReadAllText(manual));

        Publish(checkout, Conditions, "share-16").Succeeded();
        Assert.Matches(@"(?s)\| `share-1`.*\| `share-16`", File.ReadAllText(manual));
        Assert.DoesNotMatch("No result|`shares`", File.ReadAllText(manual));
    }

    [PeerFact(Need.Unix)]
    public void Summary_shows_only_the_selected_figures_and_rejects_an_unknown_metric()
    {
        var checkout = CopyCheckout();
        var manual = Path.Combine(checkout, Manual);
        File.WriteAllText(manual, "<!-- bench/compare: summary share-1:p50_ms,p99_ms share-16:p50_ms quiet -->\n<!-- end -->");
        Publish(checkout, Conditions, "share-1", "share-16", "quiet", "small").Succeeded();
        Assert.Matches(@"(?s)`quiet`.*`share-1`.*Barnabas 1.2.3 \(checkout abcd1234\) and Kafka 4.0", File.ReadAllText(manual));
        Assert.DoesNotMatch("`share-16`|`small`", File.ReadAllText(manual));

        File.WriteAllText(manual, "<!-- bench/compare: summary shares:p98_ms -->\n<!-- end -->");
        Assert.Contains("unknown metric 'p98_ms'", Publish(checkout, Conditions, "share-1").Errors);
    }

    [PeerFact(Need.Unix)]
    public void Conditions_name_the_build_and_what_a_round_measures()
    {
        var checkout = CopyCheckout();
        Publish(checkout, Conditions, "start", "mirror-copy", "mariadb", "quota-produce").Succeeded();
        var page = File.ReadAllText(Path.Combine(checkout, FullResults));
        Assert.Matches(@"`start` \| Test \| 1.2.3, checkout abcd1234 .* None \(new JVM\)", page);
        Assert.Matches("`mariadb`, `mirror-copy` .* 3 of one pass, then 20 s for latency", page);
        Assert.Matches("`quota-produce` .* 3 of 66 s", page);
    }

    [PeerFact(Need.Unix)]
    public void Stored_results_can_be_published_again()
    {
        var checkout = CopyCheckout();
        var stored = Path.Combine(checkout, "bench/results.json");
        File.Copy(Checkout.At("bench/results.json"), stored);
        Run("--checkout", checkout, "--from", stored, "--publish").Succeeded();
        Assert.Equal(File.ReadAllText(Checkout.At(Manual)), File.ReadAllText(Path.Combine(checkout, Manual)));
    }

    [PeerTheory(Need.Unix)]
    [InlineData("small", ": 1,", ": 2,", "--scale 1")]
    [InlineData("small", "180", "0", "a --warm-up above 0")]
    [InlineData("small", "2048", "2047", "a --kafka-heap of at least 2048 MiB")]
    [InlineData("mirror-copy", "2048", "2047", "a --kafka-heap of at least 2048 MiB")]
    [InlineData("small", "true", "false", "the native Barnabas executable")]
    public void Result_with_other_conditions_is_not_published(string workload, string valid, string invalid, string need)
    {
        var checkout = CopyCheckout();
        var result = Publish(checkout, Conditions.Replace(valid, invalid), workload);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains($"cannot publish {workload}: it needs {need}", result.Errors);
        Assert.False(File.Exists(Path.Combine(checkout, "bench/results.json")));
    }

    [PeerFact(Need.Linux)]
    public void Workload_without_a_peer_needs_the_native_program_but_not_Kafka()
    {
        var managed = Path.Combine(AppContext.BaseDirectory, "barnabas");
        var result = Run([.. Measuring, "--checkout", CopyCheckout(), "--program", managed, "--only", "many", "--publish"]);
        Assert.Equal(2, result.ExitCode);
        Assert.Contains("cannot publish many: it needs the native Barnabas executable", result.Errors);
    }

    [PeerFact(Need.Linux)]
    public void Crash_during_a_measured_shutdown_fails_the_run()
    {
        var program = WriteScript($"trap 'kill -9 $!; wait; exit 143' TERM\n'{ProgramTests.Program}' \"$@\" &\nwait");
        var result = Run([.. Measuring, .. Smallest, "--program", program, "--only", "many"]);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("many failed: barnabas: script exited with code 143", result.Errors);
        AssertNothingRemains();
    }

    [PeerFact(Need.Linux)]
    public void Failure_shows_the_first_error_and_the_last_output_once()
    {
        var program = WriteScript(
            $"[ \"$1\" = start ] || exec '{ProgramTests.Program}' \"$@\"\n"
                + "echo ERROR first; echo the cause; seq -f 'ERROR effect %g' 99; exit 1"
        );
        var errors = Run([.. Measuring, .. Smallest, "--program", program, "--only", "small"]).Errors;
        Assert.Contains("ERROR first\nthe cause\n", errors);
        Assert.Single(errors.Split('\n'), line => line.StartsWith("ERROR effect 99", StringComparison.Ordinal));
    }

    [PeerFact(Need.Linux)]
    public void Run_measures_both_programs_in_every_round_and_leaves_nothing_behind()
    {
        string[] workloads = ["start", "idempotent", "lz4", "read", "steady", "topics-8", "many"];
        var first = string.Join(',', workloads[1..^1]);
        var result = Run([.. Measuring, "--baseline", ProgramTests.Program, "--only", first, "--scale", "0.002", "--rounds", "2"]);
        Assert.Matches(@"read +CPU time per GB +barnabas .* baseline .* ratio", result.Succeeded().Text);
        Run([.. Measuring, "--only", "many,start", "--scale", "0.002", "--rounds", "1"]).Succeeded();

        using var json = JsonDocument.Parse(File.ReadAllText(_folder.At("results.json")));
        var stored = json.RootElement.GetProperty("workloads");
        Assert.Equal(workloads, stored.EnumerateObject().Select(workload => workload.Name));
        Assert.Equal(2, stored.GetProperty("steady").GetProperty("rounds").GetProperty("baseline").GetProperty("p99_ms").GetArrayLength());
        AssertNothingRemains();
    }

    [PeerFact(Need.Linux)]
    public void Interruption_stops_the_broker_and_removes_its_data()
    {
        string[] arguments = [Compare, .. Measuring, "--only", "trickle", "--scale", "0.01", "--seconds", "600"];
        using var process = Programs.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardError = true });
        try
        {
            Polling.Until(() => Directory.Exists(_folder.At($"data/compare-{process.Id}/barnabas/trickle-run0-0-0")), "the workload runs");
            Assert.Single(FindBrokers());

            // SIGINT has the same handler, but a test runner in the background passes it on as ignored.
            Command.Run("kill", ["-TERM", $"{process.Id}"]).Succeeded();
            Assert.True(process.WaitForExit(Polling.Limit));
            Assert.Equal(130, process.ExitCode);
            AssertNothingRemains();
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }

    [PeerFact(Need.Linux, Need.Kafka, Need.LongRun)]
    public void Java_clients_drive_a_cluster_over_TLS_and_through_failovers()
    {
        var text = Run([.. Measuring, .. Smallest, "--only", "cluster-tls-consume,failover"]).Succeeded().Text;
        Assert.Matches(@"cluster-tls-consume +Records per second +barnabas [1-9]", text);
        Assert.Matches(@"failover +Restart to full ISR after a kill +barnabas \d", text);
        AssertNothingRemains();
    }

    [PeerFact(Need.Linux, Need.Kafka, Need.LongRun)]
    public void Rate_that_the_cluster_does_not_sustain_fails_the_run()
    {
        // The followers' fetches wait for more bytes than the load has, which delays every acknowledgement.
        const string Slow = "replica.fetch.min.bytes=1000000 replica.fetch.wait.max.ms=3000";
        var result = Run([.. Measuring, .. Smallest, "--only", "quiet", "--settings", Slow]);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("quiet failed: barnabas: it did not sustain", result.Errors);
        AssertNothingRemains();
    }

    [PeerFact(Need.Linux, Need.LongRun)]
    public void Feature_workloads_run_without_Kafka()
    {
        string[] workloads = ["commits", "ordering-100-6", "mirror-copy", "handshake-ec", "client-await", "console-search", "command-lag"];
        string[] arguments = [Compare, .. Measuring, .. Smallest, "--only", string.Join(',', workloads)];
        var text = Command.Run("env", ["-u", "KAFKA_HOME", "dotnet", .. arguments], limit: TimeSpan.FromMinutes(5)).Succeeded().Text;
        Assert.All(workloads, workload => Assert.Matches($@"(?m)^{workload} .* barnabas \d", text));
        AssertNothingRemains();
    }

    [PeerFact(Need.Linux)]
    public void Capture_without_Debezium_is_skipped_with_a_message()
    {
        var result = Command.Run(
            "env",
            ["-u", "DEBEZIUM_HOME", "dotnet", Compare, .. Measuring.Except(["--no-kafka"]), "--only", "mariadb"]
        );
        Assert.Contains("skipped mariadb: set DEBEZIUM_HOME", result.Succeeded().Errors);
    }

    [PeerFact(Need.Linux)]
    public void Broker_that_does_not_start_is_reported_with_its_output()
    {
        var program = WriteScript("echo the port is in use\nexit 1");
        var result = Run([.. Measuring, "--program", program, "--only", "small", "--scale", "0.001"]);
        Assert.Equal(1, result.ExitCode);
        Assert.Matches(@"small failed: barnabas: the broker did not start on port \d+.*\nthe port is in use", result.Errors);
        AssertNothingRemains();
    }

    [PeerTheory(Need.Linux)]
    [InlineData("--only small,smal", "unknown workload 'smal'")]
    [InlineData("--rounds 0", "--rounds must be an integer from 1 to 100")]
    [InlineData("--scale --publish", "--scale needs a value")]
    [InlineData("--baseline /missing", "--baseline: the file /missing does not exist")]
    [InlineData("--seconds 0", "--seconds must be a number from 0.01 to 600")]
    [InlineData("--settings linger", "--settings must be KEY=VALUE pairs")]
    [InlineData("--rounds 2 --publish", "cannot publish openmessaging: it needs at least 3 rounds of 20 s")]
    [InlineData("--scale 2 --publish", "cannot publish openmessaging: it needs --scale 1")]
    [InlineData("--warm-up 0 --publish", "cannot publish openmessaging: it needs a --warm-up above 0")]
    [InlineData("--kafka-heap 2048 --publish", "cannot publish java-topics: it needs a --kafka-heap of at least 4096 MiB")]
    [InlineData("--no-kafka --publish", "cannot publish openmessaging: it needs the figures of Kafka")]
    [InlineData("--only cluster --no-kafka", "KAFKA_HOME is not set")]
    [InlineData("--only small", "KAFKA_HOME is not set")]
    public void Invalid_command_line_is_rejected(string arguments, string message)
    {
        var result = Command.Run("env", ["-u", "KAFKA_HOME", "dotnet", Compare, .. arguments.Split(' ')]);
        Assert.Equal(2, result.ExitCode);
        Assert.StartsWith($"compare: {message}", result.Errors);
    }

    private static CommandResult Run(params string[] arguments) =>
        Command.Run("dotnet", [Compare, .. arguments], limit: TimeSpan.FromMinutes(5));

    /// <summary>Returns a checkout that has the pages, but no stored results.</summary>
    private string CopyCheckout()
    {
        var checkout = _folder.At("checkout");
        Directory.CreateDirectory(Path.Combine(checkout, "bench"));
        Directory.CreateDirectory(Path.Combine(checkout, "docs/reference"));
        Array.ForEach(["README.md", Manual, FullResults], file => File.Copy(Checkout.At(file), Path.Combine(checkout, file)));
        return checkout;
    }

    private CommandResult Publish(string checkout, string conditions, params string[] workloads)
    {
        const string Rounds = """{"barnabas": {"p99_ms": [1, 1, 1]}, "kafka": {"p99_ms": [2, 2, 2]}}""";
        var results = workloads.Select(name => $$""" "{{name}}": { {{conditions}}, "rounds": {{Rounds}} }""");
        File.WriteAllText(_folder.At("part.json"), $$"""{"workloads": { {{string.Join(',', results)}} } }""");
        return Run("--checkout", checkout, "--from", _folder.At("part.json"), "--publish");
    }

    private string WriteScript(string body)
    {
        var path = _folder.At("script");
        Command.Run("sh", ["-c", "echo \"$1\" >\"$0\" && chmod +x \"$0\"", path, $"#!/bin/sh\n{body}"]).Succeeded();
        return path;
    }

    private void AssertNothingRemains()
    {
        Assert.Empty(FindBrokers());
        Assert.Empty(Directory.GetFileSystemEntries(_folder.At("data")));
    }

    /// <summary>Returns the processes that have a properties file of this test on their command line.</summary>
    private string[] FindBrokers() =>
        Command
            .Run("sh", ["-c", "grep -lsa \"$0[/]compare-\" /proc/[0-9]*/cmdline", _folder.At("data")])
            .Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
}
