using System.Collections.Concurrent;

namespace Barnabas.TestRunner;

/// <summary>Collects the results of a run, and prints their summary. Thread-safe.</summary>
internal sealed class Report
{
    private const int ShownClasses = 10,
        MaxLineLength = 2000;

    private readonly ConcurrentQueue<TestResult> _results = [];

    public void Add(TestResult result) => _results.Enqueue(result);

    /// <summary>Records a failed step.</summary>
    public void Fail(string step) => Add(new TestResult(step, Outcome.Failed));

    /// <summary>Prints the summary, and returns the exit code.</summary>
    public int Print(Options options)
    {
        if (options is { Level: >= Level.Basic, Only: [], Filter: null } && _results.All(result => result.Outcome != Outcome.Failed))
        {
            CheckFeatures();
        }

        if (_results.IsEmpty)
        {
            Console.WriteLine($"test: no test matches '{options.Filter}'");
        }

        var outcomes = _results.ToLookup(result => result.Outcome);
        PrintSlowest(outcomes[Outcome.Passed]);
        PrintSkipped(outcomes[Outcome.Skipped]);
        var notes = outcomes[Outcome.Failed]
            .Select(result => $"  failed: {result.Name}{(result.Reason is null ? "" : $": {result.Reason}")}")
            .Concat(outcomes[Outcome.Passed].Where(result => result.Reason is not null).Select(result => $"  {result.Reason}"));
        foreach (var note in notes.Order(StringComparer.Ordinal))
        {
            Console.WriteLine(note[..Math.Min(note.Length, MaxLineLength)]);
        }

        var (passed, failed) = (outcomes[Outcome.Passed].Count(), outcomes[Outcome.Failed].Count());
        Console.WriteLine($"{passed} passed, {failed} failed, {outcomes[Outcome.Skipped].Count()} skipped");
        return failed == 0 && passed > 0 ? 0 : 1;
    }

    private static void PrintSlowest(IEnumerable<TestResult> passed)
    {
        const string List = $"{ResultFolder.Path}/durations.txt";
        File.WriteAllLines(List, passed.OrderByDescending(test => test.Seconds).Select(test => $"{test.Seconds:F3}\t{test.Name}"));
        var slowest = passed
            .AggregateBy(test => test.Class, 0.0, (seconds, test) => seconds + test.Seconds)
            .Where(tests => tests.Value >= 1)
            .OrderByDescending(tests => tests.Value)
            .Take(ShownClasses);
        PrintList($"The slowest classes; {List} has every test:", slowest.Select(tests => $"{tests.Value, 7:F0} s {tests.Key}"));
    }

    private static void PrintSkipped(IEnumerable<TestResult> skipped)
    {
        const string List = $"{ResultFolder.Path}/skipped.txt";
        File.WriteAllLines(List, skipped.Select(test => $"{test.Reason}\t{test.Name}").Order(StringComparer.Ordinal));
        var reasons = skipped.CountBy(test => test.Reason!).OrderByDescending(reason => reason.Value);
        PrintList($"Skipped tests, which {List} names:", reasons.Select(reason => $"{reason.Value, 7} {reason.Key}"));
    }

    private static void PrintList(string heading, IEnumerable<string> lines)
    {
        if (lines.Any())
        {
            Console.WriteLine(string.Join('\n', lines.Prepend(heading)));
        }
    }

    /// <summary>Keeps a feature from leaving a level unnoticed when tests are renamed or moved to a higher level.</summary>
    private void CheckFeatures()
    {
        var passed = _results.Where(result => result.Outcome == Outcome.Passed).Select(result => result.Class).ToHashSet();
        foreach (var feature in Feature.All.Where(feature => !passed.Contains($"Barnabas.{feature.BrokerTests}")))
        {
            Fail($"the feature '{feature.Key}' was not tested on a real broker: no test of Barnabas.{feature.BrokerTests} passed");
        }
    }
}
