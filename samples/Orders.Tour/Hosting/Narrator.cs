using System.Collections.Concurrent;

namespace Orders.Tour.Hosting;

/// <summary>Prints the text of the tour. Any thread may call it.</summary>
internal static class Narrator
{
    private static readonly bool UsesBold =
        !Console.IsOutputRedirected
        && Environment.GetEnvironmentVariable("NO_COLOR") is null or ""
        && Environment.GetEnvironmentVariable("TERM") is not (null or "dumb");

    private static readonly ConcurrentDictionary<string, bool> ShownWarnings = new();
    private static volatile bool _isStopping;

    public static void Heading(string text) => Write(Console.Out, UsesBold ? $"\n\e[1m{text}\e[0m" : $"\n{text}");

    public static void Say(string text) => Write(Console.Out, $"   {text}");

    /// <summary>Prints a client's warning once, although several clients report the same lost connection.</summary>
    public static void Warn(string warning)
    {
        if (!_isStopping && ShownWarnings.TryAdd(warning, true))
        {
            Write(Console.Error, $"     client warning: {warning}");
        }
    }

    /// <summary>Hides further warnings, because the nodes are about to stop on purpose.</summary>
    public static void StopWarnings() => _isStopping = true;

    public static void Finish(string text) => Write(Console.Out, $"\n{text}");

    public static void Fail(string text) => Write(Console.Error, $"\nFAILED: {text}");

    private static void Write(TextWriter writer, string text)
    {
        try
        {
            writer.WriteLine(text);
        }
        catch (IOException)
        {
            // The terminal was closed, and its SIGHUP ends the tour.
        }
    }
}
