using System.Diagnostics;

namespace Barnabas.TestRunner;

/// <summary>Prints the steps of a run with the time since its start. Stateless.</summary>
internal static class Progress
{
    private static readonly long Start = Stopwatch.GetTimestamp();

    public static void Say(string message)
    {
        var elapsed = Stopwatch.GetElapsedTime(Start);
        Console.WriteLine($"test: [{(int)elapsed.TotalMinutes}:{elapsed.Seconds:00}] {message}");
    }
}
