using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Barnabas.App.Start;

/// <summary>How long this process has been running, including the start of the runtime. Stateless.</summary>
internal static unsafe partial class ProcessAge
{
    private const int StartTimeField = 22, SinceBoot = 7;
    private const double TicksPerSecond = 100; // of /proc on every Linux of today
    private const long OtherProgramMs = 3000;

    /// <summary>Milliseconds, with a resolution of about ten.</summary>
    public static long Ms()
    {
        if (!OperatingSystem.IsLinux())
        {
            return (long)(DateTime.Now - Process.GetCurrentProcess().StartTime).TotalMilliseconds;
        }

        // Not /proc/uptime: containers may show there how long they run themselves.
        var now = stackalloc long[2]; // struct timespec: seconds and nanoseconds
        return ClockTime(SinceBoot, now) == 0 ? Ms(now[0] + (now[1] / 1e9)) : 0;
    }

    /// <summary>
    /// A process is as old as the first program in it, and ./barnabas may build this one before it becomes it. Threads do not outlive that:
    /// where the oldest that the runtime made is much younger than the process, the program is as old as that thread.
    /// </summary>
    private static long Ms(double nowSeconds)
    {
        var process = Between(File.ReadAllText("/proc/self/stat"), nowSeconds);
        var runtime = 0L;
        foreach (var thread in Directory.GetDirectories("/proc/self/task"))
        {
            try
            {
                var isFirst = thread.EndsWith($"/{Environment.ProcessId}", StringComparison.Ordinal);
                runtime = isFirst ? runtime : Math.Max(runtime, Between(File.ReadAllText(thread + "/stat"), nowSeconds));
            }
            catch (IOException)
            {
                // It has ended.
            }
        }

        return process - runtime > OtherProgramMs ? runtime : process;
    }

    /// <summary>From the start that <c>/proc/self/stat</c> tells to now, both counted from the machine's.</summary>
    internal static long Between(string stat, double nowSeconds)
    {
        // The name of the program is the second field, in parentheses, and may hold spaces.
        var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        var startedAt = double.Parse(fields[StartTimeField - 3], CultureInfo.InvariantCulture) / TicksPerSecond;
        return Math.Max(0, (long)((nowSeconds - startedAt) * 1000));
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ClockTime(int clock, long* time);
}
