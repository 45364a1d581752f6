using System.Diagnostics;

namespace Barnabas.Compare.Processes;

/// <summary>Waits that fail when the user interrupts the command. Thread-safe.</summary>
internal static class Wait
{
    /// <summary>The limit of every wait. Kafka needs minutes to recover thousands of partitions on a small machine.</summary>
    public const int LimitSeconds = 900;

    private static readonly ManualResetEventSlim Interruption = new(initialState: false, spinCount: 0);

    public static bool IsInterrupted => Interruption.IsSet;

    /// <summary>Fails all current and later waits.</summary>
    public static void Interrupt() => Interruption.Set();

    /// <summary>Sleeps for a number of seconds.</summary>
    public static void For(double seconds)
    {
        if (Interruption.Wait((int)Math.Ceiling(Math.Max(0, seconds) * 1000)))
        {
            throw new InvalidOperationException("interrupted");
        }
    }

    /// <summary>Polls a condition, which the error message describes. It fails early if a server has exited unexpectedly.</summary>
    public static void Until(string condition, Func<bool> isMet, double intervalSeconds = 0.02)
    {
        for (var watch = Stopwatch.StartNew(); !isMet(); For(intervalSeconds))
        {
            ChildProcess.RequireServers();
            if (watch.Elapsed.TotalSeconds > LimitSeconds)
            {
                throw new InvalidOperationException($"timed out after {LimitSeconds} s of waiting until {condition}");
            }
        }
    }

    /// <summary>Returns the duration of an action in seconds.</summary>
    public static double Time(Action action)
    {
        var watch = Stopwatch.StartNew();
        action();
        return watch.Elapsed.TotalSeconds;
    }
}
