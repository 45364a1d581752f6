using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories.Mixed;

/// <summary>The clock, the timeline and the first failure of a run. A failure on any thread ends every wait. Safe for any thread.</summary>
/// <param name="timelineFile">The file that receives each event immediately, so that it shows the progress of a long run.</param>
internal sealed class RunMonitor(string timelineFile)
{
    private const int PollMs = 100,
        PrintedEvents = 150;

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Lock _timelineLock = new();
    private readonly ConcurrentDictionary<string, int> _counts = new();
    private Exception? _failure;
    private string _lastEvent = "";

    public double Seconds => _clock.Elapsed.TotalSeconds;

    /// <summary>The time of the history's entries.</summary>
    public long NowUs => (long)_clock.Elapsed.TotalMicroseconds;

    /// <summary>Adds an event to the timeline, unless it repeats the previous event, as a retry does.</summary>
    public void Note(string text)
    {
        lock (_timelineLock)
        {
            if (text != _lastEvent)
            {
                _lastEvent = text;
                File.AppendAllText(timelineFile, $"{DateTime.UtcNow:HH:mm:ss.fff} {Seconds, 7:F1} s  {text}\n");
            }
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
    public void Until(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string description = "") =>
        Polling.Until(
            () =>
            {
                ThrowIfFailed();
                var isMet = condition();
                Thread.Sleep(isMet ? 0 : PollMs);
                return isMet;
            },
            description
        );

    public string DescribeTimeline()
    {
        lock (_timelineLock)
        {
            return string.Join('\n', File.ReadLines(timelineFile).TakeLast(PrintedEvents));
        }
    }

    public string DescribeCounts() => string.Join(", ", _counts.OrderBy(each => each.Key).Select(each => $"{each.Key}: {each.Value}"));
}
