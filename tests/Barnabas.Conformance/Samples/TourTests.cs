using System.Net;
using System.Net.NetworkInformation;
using System.Text.RegularExpressions;
using Barnabas.Client;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Samples;

/// <summary>Runs <c>samples/tour</c> in a separate session and temporary directory, which show whatever it leaves behind.</summary>
[Trait("Category", "Slow")]
public sealed class TourTests : IDisposable
{
    private const int SigHangUp = 1;
    private const string Stopped = "The nodes are stopped, and their data is deleted.";

    private readonly TempFolder _temporary = new();
    private readonly TempFolder _scripts = new();

    private static string TourCommand => Snippets.Under("docs/get-started/tour.md", "Run the tour")[0].Trim();

    public void Dispose()
    {
        _temporary.Dispose();
        _scripts.Dispose();
    }

    [ProgramFact(Need.Linux)]
    public async Task Tour_prints_what_its_page_shows_and_serves_live_data_until_Ctrl_C()
    {
        using var tour = Start(TourCommand);
        WaitFor(tour, "Press Ctrl-C");
        Assert.Equal(Normalize(Snippets.With("docs/get-started/tour.md", "PASSED")), Normalize(tour.Output));
        Assert.Equal(3, ListProcesses(tour).Count(command => command.Contains("\0start\0", StringComparison.Ordinal)));

        var console = new Uri(Regex.Match(tour.Output, @"Open the web console at (\S+)").Groups[1].Value);
        var listeners = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners();
        var addresses = listeners.Where(each => each.Port <= console.Port && each.Port > console.Port - 7).Select(each => each.Address);
        Assert.Equal(Enumerable.Repeat(IPAddress.Loopback, 7), addresses);

        // The verified orders have lower numbers, so only continuing traffic can satisfy the filter.
        var verified = int.Parse(Regex.Match(tour.Output, @"all (\d+) acknowledged orders").Groups[1].Value);
        using var http = new HttpClient { BaseAddress = console, Timeout = Polling.Limit };
        await GetUntilAsync(http, $"search?topic=orders&filter=value.Number=={verified + 20}", "1 record matched");
        await GetUntilAsync(http, "groups", "(?s)>billing<.*>packers<");
        await GetUntilAsync(http, "", "The cluster is healthy");

        // A terminal sends Ctrl-C to the whole process group.
        Command.Run("bash", ["-c", $"kill -INT -- -{tour.Id}"]).Succeeded();
        Assert.Equal(0, tour.WaitForExit());
        Assert.EndsWith($"{Stopped}\n", tour.Output);
        AssertNothingRemains(tour);
    }

    [ProgramFact(Need.Linux)]
    public void Tour_with_the_exit_option_ends_after_the_verification()
    {
        using var tour = Start(Snippets.With("docs/get-started/tour.md", "--exit").Trim());
        Assert.True(tour.WaitForExit() == 0, tour.Output + tour.Errors);
        Assert.Matches($@"\nPASSED: .*\n\n{Stopped}\n\z", tour.Output);
        AssertNothingRemains(tour);
    }

    [ProgramFact(Need.Linux)]
    public async Task Tour_fails_and_names_the_acknowledged_orders_that_the_cluster_no_longer_has()
    {
        using var tour = Start($"{TourCommand} --exit");
        WaitFor(tour, "Each customer's orders stayed in order");

        // Three steps remain before the verification. The tour is suspended while the orders of its first step are deleted.
        tour.Signal(ChildProcess.SigStop);
        var servers = Regex.Match(tour.Output, @"listen on (\S+),").Groups[1].Value;
        await using (var admin = new Admin(new AdminOptions { BootstrapServers = servers }))
        {
            TopicPartition[] partitions = [.. Enumerable.Range(0, 6).Select(partition => new TopicPartition("orders", partition))];
            await admin.Topics.DeleteRecordsAsync(await admin.Topics.GetEndOffsetsAsync(partitions));
        }

        tour.Signal(ChildProcess.SigContinue);
        Assert.Equal(1, tour.WaitForExit());
        Assert.Matches(@"FAILED: .*\nMissing from the topic: order 1 of alice, order 2 of bob, .*, order 16 of dave\.\n", tour.Errors);
        Assert.DoesNotContain("PASSED", tour.Output);
        AssertNothingRemains(tour);
    }

    [ProgramTheory(Need.Linux)]
    [InlineData(SigHangUp)]
    [InlineData(ChildProcess.SigTerm)]
    [InlineData(ChildProcess.SigKill)]
    public void Signal_to_the_tour_alone_also_removes_the_nodes_and_their_data(int signal)
    {
        using var tour = Start(TourCommand);
        WaitFor(tour, "Their data is in");
        Assert.Single(Directory.GetDirectories(_temporary.Path, "barnabas-tour-*"));
        tour.Signal(signal);

        // This also waits for the watchdog, which shares the tour's output.
        Assert.Equal(128 + signal, tour.WaitForExit());
        Polling.Until(() => ListProcesses(tour).Count == 0);
        AssertNothingRemains(tour);
    }

    [ProgramFact(Need.Linux)]
    public void Node_that_cannot_start_ends_the_tour_with_the_error_of_the_node()
    {
        var script = $"""
            #!/bin/sh
            case "$*" in *node.id=3*) set -- "$@" --config num.partitions=many ;; esac
            exec '{Checkout.Program}' "$@"
            """;
        File.WriteAllText(_scripts.At("barnabas"), script);
        _scripts.SetMode("barnabas", 0b111_000_000);
        using var tour = Start(TourCommand, _scripts.At("barnabas"));
        Assert.Equal(1, tour.WaitForExit());
        Assert.Matches(@"FAILED: node 3 exited with code 1 before it was ready\.\n.*num\.partitions", tour.Errors);
        AssertNothingRemains(tour);
    }

    [ProgramTheory(Need.Linux)]
    [InlineData(" --help", 0, "Usage: samples/tour [--exit]")]
    [InlineData(" --exit --nodes 5", 2, "tour: unknown argument '--nodes'; run 'samples/tour --help'")]
    [InlineData("", 2, "tour: BARNABAS_PROGRAM is 'no/barnabas', which is not an executable file")]
    public void Launcher_explains_its_usage_before_it_builds_or_starts_anything(string arguments, int exitCode, string text)
    {
        using var tour = Start(TourCommand + arguments, "no/barnabas");
        Assert.Equal(exitCode, tour.WaitForExit());
        Assert.StartsWith(text, exitCode == 0 ? tour.Output : tour.Errors);
    }

    /// <summary>Removes what varies between runs: the numbers, the temporary folder, and how the workers share the jobs.</summary>
    private static IEnumerable<string> Normalize(string output) =>
        Regex
            .Replace(output, @"\S*barnabas-tour-\w+|\(delivery \d+\)|[\d, ]", "")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Distinct();

    private static void WaitFor(ChildProcess tour, string text)
    {
        Polling.Until(() => tour.HasExited || tour.Output.Contains(text, StringComparison.Ordinal), text);
        Assert.False(tour.HasExited, tour.Output + tour.Errors);
    }

    private static Task GetUntilAsync(HttpClient http, string url, string pattern) =>
        Polling.Until(
            async () =>
            {
                using var response = await http.GetAsync(url);
                return Regex.IsMatch(await response.Content.ReadAsStringAsync(), pattern);
            },
            $"{pattern} in /{url}"
        );

    /// <summary>Returns the command lines of the live processes in the tour's session, including orphaned ones.</summary>
    private static List<string> ListProcesses(ChildProcess tour)
    {
        List<string> commands = [];
        foreach (var folder in Directory.EnumerateDirectories("/proc").Where(folder => char.IsAsciiDigit(Path.GetFileName(folder)[0])))
        {
            try
            {
                // The name is followed by the state, the parent, the process group and the session.
                if (Regex.IsMatch(File.ReadAllText($"{folder}/stat"), $@"\) [^Z] \d+ \d+ {tour.Id} "))
                {
                    commands.Add(File.ReadAllText($"{folder}/cmdline"));
                }
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                // The process has exited, or belongs to another user.
            }
        }

        return commands;
    }

    private ChildProcess Start(string command, string? program = null) =>
        ChildProcess.Start(
            "setsid",
            ["env", "--default-signal", .. command.Split(' ')],
            Checkout.Root,
            new Dictionary<string, string>
            {
                ["BARNABAS_PROGRAM"] = program ?? Checkout.Program,
                ["TMPDIR"] = _temporary.Path,

                // The nodes must ignore settings that are meant for another broker.
                ["KAFKA_METADATA_LOG_DIR"] = _temporary.At("another-broker"),
            }
        );

    private void AssertNothingRemains(ChildProcess tour)
    {
        Assert.Empty(ListProcesses(tour));

        // After a Debug build of the tests, the launcher builds the tour, and the SDK keeps its own temporary folders.
        Assert.All(Directory.GetFileSystemEntries(_temporary.Path), entry =>
            Assert.Matches("^(MSBuildTemp|NuGetScratch)", Path.GetFileName(entry))
        );
    }
}
