using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Barnabas.App.Start;

/// <summary>Measures how long this process has been running, including the runtime's startup. Stateless.</summary>
internal static unsafe partial class ProcessAge
{
    private const int StartTimeField = 22,
        ClockBoottime = 7;
    private const double TicksPerSecond = 100; // USER_HZ, the unit of times in /proc.
    private const long ExecThresholdMs = 3000;

    /// <summary>Returns the age in milliseconds, with a resolution of about 10 ms.</summary>
    public static long GetMs()
    {
        if (!OperatingSystem.IsLinux())
        {
            return (long)(DateTime.Now - Process.GetCurrentProcess().StartTime).TotalMilliseconds;
        }

        // /proc/uptime is not used, because a container may report its own uptime there.
        var now = stackalloc long[2]; // struct timespec: seconds and nanoseconds
        return ClockTime(ClockBoottime, now) == 0 ? GetMs(now[0] + (now[1] / 1e9)) : 0;
    }

    /// <summary>
    /// A process keeps its start time across exec, and ./barnabas may build this program before it executes it. Threads do not survive
    /// exec. So if the runtime's oldest thread is much younger than the process, that thread's age is used.
    /// </summary>
    private static long GetMs(double nowSeconds)
    {
        var process = GetElapsedMs(File.ReadAllText("/proc/self/stat"), nowSeconds);
        var runtime = 0L;
        foreach (var thread in Directory.GetDirectories("/proc/self/task"))
        {
            try
            {
                var isFirst = thread.EndsWith($"/{Environment.ProcessId}", StringComparison.Ordinal);
                runtime = isFirst ? runtime : Math.Max(runtime, GetElapsedMs(File.ReadAllText(thread + "/stat"), nowSeconds));
            }
            catch (IOException)
            {
                // The thread has exited.
            }
        }

        return process - runtime > ExecThresholdMs ? runtime : process;
    }

    /// <summary>
    /// Returns the milliseconds from the start time in a <c>/proc</c> stat line to now. Both times are measured from boot.
    /// </summary>
    internal static long GetElapsedMs(string stat, double nowSeconds)
    {
        // The second field is the program name in parentheses, which may contain spaces.
        var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        var startedAt = double.Parse(fields[StartTimeField - 3], CultureInfo.InvariantCulture) / TicksPerSecond;
        return Math.Max(0, (long)((nowSeconds - startedAt) * 1000));
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ClockTime(int clock, long* time);
}
