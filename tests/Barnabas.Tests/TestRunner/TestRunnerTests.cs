using System.Diagnostics;
using Barnabas.Shared;

namespace Barnabas.Tests.TestRunner;

/// <summary>
/// Runs the program behind <c>./test</c> in a temporary checkout. Scripts replace the builds and the test programs, which take minutes.
/// </summary>
[Trait("Category", "Slow")]
public sealed class TestRunnerTests : IDisposable
{
    private const string Messages = """
        start() { printf '{"$type":"test-starting","TestUniqueID":"%s","TestDisplayName":"%s"}\n' "$1" "$1"; }
        end() { start "$2"; printf '{"$type":"test-%s","TestUniqueID":"%s"%s}\n' "$1" "$2" "$3"; }
        finish() { echo '{"$type":"test-assembly-finished"}'; }
        """;

    private static readonly string[] Projects = ["Simulation", "Tests", "Client.Tests", "Connect.Tests", "Schemas.Tests", "Conformance"];
    private static readonly string Runner = Checkout.At(
        $"tools/Barnabas.TestRunner/bin/{new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name}/net11.0/Barnabas.TestRunner"
    );

    private readonly TempFolder _folder = new();

    public TestRunnerTests()
    {
        WriteScript("tests/isolate", "exec \"$@\"");
        WriteScript("tests/prepare-packages", "");
        WriteScript("barnabas", "");
        WriteScript("tools/dotnet-build", """grep -o 'Barnabas[A-Za-z.]*csproj' "$2" >>builds""");
        Array.ForEach(Projects, project => WriteTests(project, "end passed T.Good; finish"));
    }

    public void Dispose() => _folder.Dispose();

    [PeerTheory(Need.Linux)]
    [InlineData("--only none", "unknown project 'none'; use one of: simulation tests")]
    [InlineData("--feature", "unknown feature ''; use one of: ")]
    [InlineData("--filter --full", "--filter needs an expression")]
    [InlineData("--quick --long", "--quick and --long exclude each other")]
    [InlineData("--only aspire", "--only aspire needs --long")]
    [InlineData("--ful", "unknown option '--ful'")]
    public void Invalid_arguments_are_rejected_before_any_build(string arguments, string message)
    {
        Assert.Matches($"^test: {message}.*\nexit code 2\n$", Run($"runner {arguments}"));
        Assert.False(File.Exists(_folder.At("builds")));
    }

    [PeerFact(Need.Linux)]
    public void Filter_that_matches_no_test_is_reported() =>
        Assert.EndsWith(
            "no test matches 'NoSuchTest'\n0 passed, 0 failed, 0 skipped\nexit code 1\n",
            Run("runner --only tests --filter NoSuchTest")
        );

    [PeerTheory(Need.Linux)]
    [InlineData("--filter Copying.mirrortests")]
    [InlineData("--feature mirroring")]
    public void Selection_by_name_builds_only_the_projects_that_have_the_name(string arguments)
    {
        File.WriteAllText(_folder.At("tests/Barnabas.Connect.Tests/A.cs"), "namespace Copying; class MirrorTests;");
        Assert.EndsWith("1 passed, 0 failed, 0 skipped\nexit code 0\n", Run($"runner {arguments}"));
        Assert.Equal(["Barnabas.Connect.Tests.csproj"], File.ReadAllLines(_folder.At("builds")));
    }

    [PeerTheory(Need.Linux)]
    [InlineData("finish", "no test ran")]
    [InlineData("start T.Open; finish", "ended with code 0; these tests were running: T.Open;")]
    [InlineData("exit 0", "ended with code 0")]
    [InlineData("start T.Crashes; exit 134", "ended with code 134; these tests were running: T.Crashes;")]
    [InlineData("""end failed T.Bad ',"Messages":["first\nsecond"]'; finish; exit 1""", "failed: T.Bad: first\n")]
    [InlineData("""end failed T.Bad ',"Messages":["a"],"Output":"BARNABAS_SEED=7\n"'; finish; exit 1""", "T.Bad: BARNABAS_SEED=7: a\n")]
    [InlineData("""echo '{"$type":"test-class-cleanup-failure","Messages":["leak"]}'; finish; exit 1""", "cleanup-failure: leak\n")]
    public void Failure_of_one_project_fails_the_run(string failure, string message)
    {
        WriteTests("Client.Tests", failure);
        var output = Run("runner --quick");
        Assert.Contains(message, output);
        Assert.EndsWith("4 passed, 1 failed, 0 skipped\nexit code 1\n", output);
    }

    [PeerFact(Need.Linux)]
    public void Failed_build_shows_the_errors()
    {
        WriteScript("tools/dotnet-build", "echo 'error CS1002'; exit 1");
        Assert.EndsWith(
            "error CS1002\n  failed: building Barnabas.Tests\n0 passed, 1 failed, 0 skipped\nexit code 1\n",
            Run("runner --quick --only tests")
        );
    }

    [PeerFact(Need.Linux)]
    public void Run_fails_if_a_feature_had_no_test_on_a_real_broker() =>
        Assert.Matches("(?s)failed: the feature 'mirroring' was not tested on a real broker.*exit code 1\n$", Run("runner"));

    [PeerTheory(Need.Linux)]
    [InlineData("simulation", "Simulation"), InlineData("tests", "Tests"), InlineData("client", "Client.Tests")]
    public void Ctrl_C_lets_the_running_tests_clean_up(string key, string project)
    {
        WriteTests(project, "trap '' INT; kill -INT 0; until grep -q interrupted output; do sleep 0.05; done; : >cleaned");
        var output = Run($"""setsid env --default-signal=INT "$RUNNER" --quick --only {key} >output & wait $!""");
        Assert.Equal("exit code 130\n", output);
        Assert.True(File.Exists(_folder.At("cleaned")));
        Assert.DoesNotContain("failed", File.ReadAllText(_folder.At("output")));
    }

    [PeerFact(Need.Linux)]
    public void Failed_installation_stops_the_simulator()
    {
        WriteTests("Simulation", ": >started; exec sleep 600");
        WriteScript("tests/install-clients", "until [ -e started ]; do sleep 0.1; done; exit 1");
        Assert.EndsWith(
            "failed: installing the third-party clients\n0 passed, 1 failed, 0 skipped\nexit code 1\n",
            Run("runner --only simulation --install-clients")
        );
    }

    [PeerFact(Need.Linux)]
    public void Second_run_cannot_replace_the_results_of_a_running_one()
    {
        WriteTests("Client.Tests", """ "$RUNNER" --quick --only tests 2>second""");
        Run("runner --quick --only client");
        Assert.Contains("another ./test is running", File.ReadAllText(_folder.At("second")));
    }

    [PeerFact(Need.Linux)]
    public void Hanging_test_is_named_and_killed()
    {
        WriteTests("Tests", "end passed T.Good; start T.Hangs; while :; do echo '{\"$type\":\"other\"}'; sleep 0.05; done");
        var output = Run("BARNABAS_HANG_SECONDS=2 runner --only tests");
        Assert.Contains("took over 2 s; these tests were running: T.Hangs;", output);
        Assert.DoesNotContain("T.Good", output);
    }

    [PeerFact(Need.Linux)]
    public void Summary_has_the_slowest_classes_the_reasons_for_skipping_and_the_retries()
    {
        WriteTests(
            "Tests",
            """
            skip() { end skipped "$1" ",\"Reason\":\"$2\""; }
            skip T.A 'needs x'; skip T.B 'needs y'; skip T.C 'needs x'
            end passed Quick.A ',"ExecutionTime":0.5'
            end passed Middle.A ',"ExecutionTime":3,"Output":"flaky: the browser started late\n"'
            end passed 'Slow.A(x: 1.5)' ',"ExecutionTime":2'
            echo 'output of a test' >&2
            end passed Slow.B ',"ExecutionTime":2'
            finish
            """
        );
        Assert.EndsWith(
            """
            has every test:
                  4 s Slow
                  3 s Middle
            Skipped tests, which artifacts/test-results/skipped.txt names:
                  2 needs x
                  1 needs y
              flaky: the browser started late
            4 passed, 0 failed, 3 skipped
            exit code 0

            """,
            Run("runner --quick --only tests")
        );
        Assert.Equal(["needs x\tT.A", "needs x\tT.C", "needs y\tT.B"], File.ReadAllLines(_folder.At("artifacts/test-results/skipped.txt")));
    }

    private void WriteTests(string project, string script)
    {
        WriteScript($"tests/Barnabas.{project}/bin/Debug/net11.0/Barnabas.{project}", $"{Messages}\n{script}");
        WriteScript($"tests/Barnabas.{project}/bin/Release/net11.0/Barnabas.{project}", $"{Messages}\n{script}");
    }

    private void WriteScript(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_folder.At(path))!);
        File.WriteAllText(_folder.At(path), $"#!/bin/sh\n{text}\n");
        _folder.SetMode(path, 0x1C0);
    }

    /// <summary>Runs a shell command, and returns its standard output and error, followed by its exit code.</summary>
    private string Run(string command)
    {
        var script = $"exec 2>&1; runner() {{ \"$RUNNER\" \"$@\"; }}; {command}; echo \"exit code $?\"";
        var start = new ProcessStartInfo("/bin/sh", ["-c", script]) { RedirectStandardOutput = true, WorkingDirectory = _folder.Path };
        start.Environment["RUNNER"] = Runner;
        using var process = Programs.Start(start);
        var output = process.StandardOutput.ReadToEndAsync();
        if (!process.WaitForExit(Polling.Limit))
        {
            process.Kill(entireProcessTree: true);
            Assert.Fail($"'{command}' did not end: {output.Result}");
        }

        return output.Result;
    }
}
