using System.Runtime.InteropServices;
using Barnabas.Broker.Platform;

namespace Barnabas.App.Start;

/// <summary>
/// The memory that this process may use. The runtime reports the limit of a container, but not that of <c>ulimit -v</c>. Stateless.
/// </summary>
internal static partial class MemoryLimit
{
    private const int MaxArenasOption = -8;

    /// <summary>The lower of the container's limit and the address space limit, in bytes.</summary>
    public static long Bytes => Math.Min(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, ResourceLimits.AddressSpaceBytes);

    /// <summary>The memory available to managed objects, in bytes. The runtime reserves half of a limited address space for them.</summary>
    public static long HeapBytes => Math.Min(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, ResourceLimits.AddressSpaceBytes / 2);

    /// <summary>
    /// Under <c>ulimit -v</c>, keeps glibc from reserving 64 MiB for each thread, which leaves no address space for their stacks.
    /// </summary>
    public static void ShareOneMallocArena()
    {
        try
        {
            if (ResourceLimits.AddressSpaceBytes != long.MaxValue)
            {
                _ = SetMallocOption(MaxArenasOption, 1);
            }
        }
        catch (Exception exception) when (exception is DllNotFoundException or EntryPointNotFoundException)
        {
            // musl has no arenas.
        }
    }

    // The library is named libc.so.6 so that it is loaded at run time. Imports from "libc" are bound by the linker, which would fail with
    // musl.
    [LibraryImport("libc.so.6", EntryPoint = "mallopt")]
    private static partial int SetMallocOption(int option, int value);
}
