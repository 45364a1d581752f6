using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories.Mixed;

/// <summary>The clock, the timeline and the first failure of a run. A failure on any thread ends every wait. Safe for any thread.</summary>
internal sealed class RunMonitor
{
    private const int PollMs = 100, PrintedEvents = 150;

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly ConcurrentQueue<string> _timeline = new();
    private readonly ConcurrentDictionary<string, int> _counts = new();
    private Exception? _failure;
    private string _lastEvent = "";

    public double Seconds => _clock.Elapsed.TotalSeconds;

    /// <summary>The time of the history's entries.</summary>
    public long NowUs => (long)_clock.Elapsed.TotalMicroseconds;

    /// <summary>Adds an event to the timeline, unless it repeats the previous event, as a retry does.</summary>
    public void Note(string text)
    {
        if (Interlocked.Exchange(ref _lastEvent, text) != text)
        {
            _timeline.Enqueue($"{DateTime.UtcNow:HH:mm:ss.fff} {Seconds,7:F1} s  {text}");
        }
    }

    /// <summary>Counts an action whose effect was observed.</summary>
    public void Count(string action) => _counts.AddOrUpdate(action, 1, (_, count) => count + 1);

    /// <summary>Fails the run, unless it has failed already.</summary>
    public void Fail(Exception error) => Interlocked.CompareExchange(ref _failure, error, null);

    public void ThrowIfFailed()
    {
        if (Volatile.Read(ref _failure) is { } failure)
        {
            throw new InvalidOperationException(failure.Message, failure);
        }
    }

    /// <summary>Waits for a condition, with pauses that leave the CPU to the nodes.</summary>
    public void Until(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string description = "") => Polling.Until(
        () =>
        {
            ThrowIfFailed();
            var isMet = condition();
            Thread.Sleep(isMet ? 0 : PollMs);
            return isMet;
        },
        description);

    public string DescribeTimeline() => string.Join('\n', _timeline.TakeLast(PrintedEvents));

    public string DescribeCounts() => string.Join(", ", _counts.OrderBy(each => each.Key).Select(each => $"{each.Key}: {each.Value}"));
}
