using System.Buffers.Text;

namespace Barnabas.Broker.Platform;

/// <summary>
/// How long a thread could have run and got no core, as Linux counts it: what tells a slow call from a busy machine. Each thread has a count of its
/// own.
/// </summary>
internal static class CoreWait
{
    // "run-time wait-time slices", of which the first two are nanoseconds.
    private const string Source = "/proc/thread-self/schedstat";

    private const long LookMs = 1000;

    [ThreadStatic]
    private static long seenNs, seenMs;

    /// <summary>
    /// Forgets now and then what the calling thread has waited, so that <see cref="TakeUs"/> tells of a second at most. At the end of a thread's round.
    /// </summary>
    public static void Look()
    {
        if (Environment.TickCount64 - seenMs >= LookMs)
        {
            TakeUs();
        }
    }

    /// <summary>
    /// Microseconds that the calling thread has waited for a core since it last asked or looked; 0 where the system does not tell. Reads a file of the
    /// kernel: for what is rare.
    /// </summary>
    public static long TakeUs()
    {
        seenMs = Environment.TickCount64;
        if (!OperatingSystem.IsLinux() || ReadNs() is not { } ns)
        {
            return 0;
        }

        var newNs = ns - seenNs;
        seenNs = ns;
        return newNs / 1000;
    }

    private static long? ReadNs()
    {
        try
        {
            var text = File.ReadAllBytes(Source).AsSpan();
            return Utf8Parser.TryParse(text[(text.IndexOf((byte)' ') + 1)..], out long ns, out _) ? ns : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // some kernels are built without it, and some sandboxes hide it
        }
    }
}
