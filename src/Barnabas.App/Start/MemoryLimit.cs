using System.Runtime.InteropServices;

namespace Barnabas.App.Start;

/// <summary>The memory that this process may use. The runtime reports the limit of a container, but not that of <c>ulimit -v</c>. Stateless.</summary>
internal static partial class MemoryLimit
{
    private const int AddressSpaceResource = 9, MaxArenasOption = -8;

    /// <summary>The lower of the two limits, in bytes.</summary>
    public static long Bytes => Math.Min(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, AddressSpaceBytes);

    /// <summary>The part that managed objects may fill: the runtime reserves half of a limited address space for them.</summary>
    public static long HeapBytes => Math.Min(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, AddressSpaceBytes / 2);

    private static long AddressSpaceBytes =>
        OperatingSystem.IsLinux() && GetLimit(AddressSpaceResource, out var limit) == 0 && limit.Soft >= 0 ? limit.Soft : long.MaxValue;

    /// <summary>Under <c>ulimit -v</c>, keeps glibc from reserving 64 MiB for each thread, which leaves no address space for their stacks.</summary>
    public static void ShareOneMallocArena()
    {
        try
        {
            if (AddressSpaceBytes != long.MaxValue)
            {
                _ = SetMallocOption(MaxArenasOption, 1);
            }
        }
        catch (Exception fault) when (fault is DllNotFoundException or EntryPointNotFoundException)
        {
            // musl has no arenas.
        }
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, out Limits limit);

    // Functions of "libc" are bound by the linker, which would fail with musl.
    [LibraryImport("libc.so.6", EntryPoint = "mallopt")]
    private static partial int SetMallocOption(int option, int value);

    /// <summary><c>struct rlimit</c>, in which -1 means no limit.</summary>
    private readonly record struct Limits(long Soft, long Hard);
}
