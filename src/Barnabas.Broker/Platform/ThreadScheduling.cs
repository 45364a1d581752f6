using System.Runtime.InteropServices;

namespace Barnabas.Broker.Platform;

/// <summary>
/// Lowers a thread's scheduling priority. Linux lets a busy thread keep its core for several milliseconds after another thread wakes, which
/// is ten times the duration of a request. A short time slice lets the busy thread be preempted immediately, without losing total CPU time.
/// A higher nice value limits its share of a contended core. Stateless.
/// </summary>
internal static unsafe partial class ThreadScheduling
{
    /// <summary>The shortest time slice that Linux grants.</summary>
    internal const long ShortestSliceNs = 100_000;

    /// <summary>
    /// The nice value of a low-priority thread. It yields about a tenth of a normal thread's share of a contended core, which is enough
    /// that the garbage collector, which waits for every thread, is not delayed for long.
    /// </summary>
    internal const int Nice = 10;

    // The call number depends on the architecture. On other architectures, the priority is unchanged.
    private static readonly int SetAttrCallNumber = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 314,
        Architecture.Arm64 => 274,
        _ => -1,
    };

    /// <summary>
    /// Lowers the calling thread's priority and, on Linux 6.12 and later, shortens its time slice. Does nothing on other systems.
    /// </summary>
    public static void LowerPriority()
    {
        if (OperatingSystem.IsLinux() && SetAttrCallNumber >= 0)
        {
            var attributes = new Attributes
            {
                SizeBytes = (uint)sizeof(Attributes),
                SliceNs = ShortestSliceNs,
                Nice = Nice,
            };
            _ = Call(SetAttrCallNumber, 0, &attributes, 0);
        }
    }

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint Call(nint number, int thread, Attributes* attributes, uint flags);

    /// <summary>The first version of <c>struct sched_attr</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Attributes
    {
        public uint SizeBytes;
        public uint Policy;
        public ulong Flags;
        public int Nice;
        public uint Priority;
        public ulong SliceNs;
        public ulong DeadlineNs;
        public ulong PeriodNs;
    }
}
