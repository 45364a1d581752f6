using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Barnabas.TestRunner;

/// <summary>Runs the tests of one project, and reads xUnit's JSON messages. Thread-safe.</summary>
internal sealed partial class ProjectRun(TestProject project, Options options, Report report)
{
    private const int ProgressSeconds = 20,
        ShownLogLines = 60;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, (string Name, long Start)> _running = [];
    private readonly List<string> _log = [];
    private readonly int[] _counts = new int[Enum.GetValues<Outcome>().Length];
    private long _lastEvent = Stopwatch.GetTimestamp();
    private bool _isComplete;

    private string LogPath => $"{ResultFolder.Path}/{project.Name}.log";

    /// <summary>The limit for one test, which is several times what the slowest takes.</summary>
    private TimeSpan HangLimit =>
        double.TryParse(TestEnvironment.Get("BARNABAS_HANG_SECONDS"), CultureInfo.InvariantCulture, out var seconds)
            ? TimeSpan.FromSeconds(seconds)
            : TimeSpan.FromMinutes(options.Level == Level.Long ? 90 : 20);

    public async Task RunAsync()
    {
        Progress.Say($"running {project.Name}");
        using var hang = new CancellationTokenSource();
        var exit = Children.RunAsync(CreateCommand(), OnLine, hang.Token);
        for (var second = 1; await Task.WhenAny(exit, Task.Delay(1000)) != exit; second++)
        {
            if (IsHanging())
            {
                await hang.CancelAsync();
            }
            else if (second % ProgressSeconds == 0)
            {
                Progress.Say($"{project.Name}: {_counts[(int)Outcome.Passed]} passed so far");
            }
        }

        var code = await exit;
        lock (_lock)
        {
            File.WriteAllLines(LogPath, _log);
            Progress.Say($"{project.Name} has ended, with {_counts[(int)Outcome.Passed]} passed");
            if (!Children.IsStopped && FindFault(code, hang.IsCancellationRequested) is { } fault)
            {
                _log.TakeLast(ShownLogLines).ToList().ForEach(Console.WriteLine);
                report.Fail($"{project.Name}: {fault}; see {LogPath}");
            }
        }
    }

    private string[] CreateCommand()
    {
        var filter = Filters.Combine([options.Filter, project.Filter, options.Level <= Level.Basic ? "Category!=Slow" : null]);
        return
        [
            "tests/isolate",
            .. project.Prefix,
            $"{project.Folder}/bin/{project.GetConfiguration(options.Level)}/net11.0/{project.Assembly}",
            "-automated",
            "-noAutoReporters",
            "-preEnumerateTheories",
            .. filter is null ? [] : new[] { "-filterVSTest", filter },
            .. project.Threads is null ? [] : new[] { "-maxThreads", $"{project.Threads}" },
        ];
    }

    private bool IsHanging()
    {
        lock (_lock)
        {
            return Stopwatch.GetElapsedTime(_running.Values.Select(test => test.Start).Append(_lastEvent).Min()) > HangLimit;
        }
    }

    /// <summary>Describes a failure of the run that no failed test explains.</summary>
    private string? FindFault(int code, bool hasHung)
    {
        var running =
            _running.Count == 0 ? "" : $"; these tests were running: {string.Join(' ', _running.Values.Select(test => test.Name))}";
        if (hasHung)
        {
            return $"a test or a fixture took over {HangLimit.TotalSeconds} s{running}";
        }

        if (!_isComplete || _running.Count > 0 || (code != 0 && _counts[(int)Outcome.Failed] == 0))
        {
            return $"the test run ended with code {code}{running}";
        }

        return _counts.Sum() == 0 && options.Filter is null ? "no test ran" : null;
    }

    private void OnLine(string line)
    {
        lock (_lock)
        {
            if (!line.StartsWith("{\"$type\":", StringComparison.Ordinal))
            {
                _log.Add(line);
                return;
            }

            try
            {
                using var message = JsonDocument.Parse(line);
                OnMessage(message.RootElement);
            }
            catch (Exception error) when (error is JsonException or InvalidOperationException)
            {
                _log.Add(line);
                report.Fail($"{project.Name}: a message of the test run is malformed; see {LogPath}");
            }
        }
    }

    private void OnMessage(JsonElement message)
    {
        string Get(string name) => message.TryGetProperty(name, out var value) ? value.GetString() ?? "" : "";
        _lastEvent = Stopwatch.GetTimestamp();
        var type = Get("$type");
        void End(Outcome outcome, string? reason)
        {
            var name = _running.Remove(Get("TestUniqueID"), out var test) ? test.Name : $"{project.Name}: {type}";
            var seconds = message.TryGetProperty("ExecutionTime", out var time) ? time.GetDouble() : 0;
            _counts[(int)outcome]++;
            report.Add(new TestResult(name, outcome, reason, seconds));
            if (outcome == Outcome.Failed)
            {
                string[] details = [.. GetAll(message, "Messages"), .. GetAll(message, "StackTraces"), Get("Output")];
                _log.Add($"  Failed {name} ({project.Name})\n    {string.Join('\n', details).TrimEnd().ReplaceLineEndings("\n    ")}");
                Console.WriteLine(_log[^1]);
            }
        }

        switch (type)
        {
            case "test-starting":
                _running[Get("TestUniqueID")] = (Get("TestDisplayName"), _lastEvent);
                break;
            case "test-passed":
                End(Outcome.Passed, Retry().Match(Get("Output")) is { Success: true } retry ? retry.Value : null);
                break;
            case "test-skipped" or "test-not-run":
                End(Outcome.Skipped, Get("Reason"));
                break;
            case "test-assembly-finished":
                _isComplete = true;
                break;
            case var _ when type is "test-failed" or "error" || type.EndsWith("-cleanup-failure", StringComparison.Ordinal):
                // The summary must suffice to replay a random test, because CI may keep only the end of the output.
                var reason = GetAll(message, "Messages").FirstOrDefault()?.Split('\n')[0];
                End(Outcome.Failed, Seed().Match(Get("Output")) is { Success: true } seed ? $"{seed.Value}: {reason}" : reason);
                break;
        }
    }

    private static IEnumerable<string> GetAll(JsonElement message, string name) =>
        message.TryGetProperty(name, out var values) ? values.EnumerateArray().Select(value => value.GetString() ?? "") : [];

    [GeneratedRegex("^flaky: .*", RegexOptions.Multiline)]
    private static partial Regex Retry();

    [GeneratedRegex("BARNABAS_SEED=[0-9]+")]
    private static partial Regex Seed();
}
