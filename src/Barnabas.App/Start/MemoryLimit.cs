using System.Runtime.InteropServices;
using Barnabas.Broker.Platform;

namespace Barnabas.App.Start;

/// <summary>
/// The memory that this process may use. The runtime reports the limit of a container, but not that of <c>ulimit -v</c>. Stateless.
/// </summary>
internal static partial class MemoryLimit
{
    private const int TrimThresholdOption = -1,
        MapThresholdOption = -3,
        MaxArenasOption = -8,
        ThreadStackBytes = 2 << 20;

    /// <summary>The lower of the container's limit and the address space limit, in bytes.</summary>
    public static long Bytes => Math.Min(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, ResourceLimits.AddressSpaceBytes);

    /// <summary>The memory available to managed objects, in bytes. The runtime reserves half of a limited address space for them.</summary>
    public static long HeapBytes => Math.Min(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, ResourceLimits.AddressSpaceBytes / 2);

    /// <summary>
    /// Under <c>ulimit -v</c>, keeps glibc from reserving a 64 MiB arena and an 8 MiB stack for each thread. A command would otherwise
    /// run out of address space when it starts a few more threads than usual.
    /// </summary>
    public static unsafe void ReduceThreadReservations()
    {
        try
        {
            if (ResourceLimits.AddressSpaceBytes != long.MaxValue)
            {
                _ = SetMallocOption(MaxArenasOption, 1);

                // pthread_attr_t has at most 64 bytes.
                var attributes = stackalloc long[8];
                if (InitThreadAttributes(attributes) == 0 && SetStackSize(attributes, ThreadStackBytes) == 0)
                {
                    _ = SetDefaultThreadAttributes(attributes);
                }
            }
        }
        catch (Exception exception) when (exception is DllNotFoundException or EntryPointNotFoundException)
        {
            // musl has no arenas, and its stacks are small.
        }
    }

    /// <summary>
    /// Makes glibc return large buffers to the system, and share the other freed memory among threads. A process that streams buffers of
    /// several megabytes between threads otherwise keeps about three times its live data resident.
    /// </summary>
    public static void ReduceFragmentation()
    {
        try
        {
            _ = SetMallocOption(MaxArenasOption, 1);
            _ = SetMallocOption(MapThresholdOption, 2 << 20);

            // A fixed mapping threshold also fixes this one, whose default would release and fault in the heap's top for each batch.
            _ = SetMallocOption(TrimThresholdOption, 8 << 20);
        }
        catch (Exception exception) when (exception is DllNotFoundException or EntryPointNotFoundException)
        {
            // Only glibc has these options.
        }
    }

    // The library is named libc.so.6 so that it is loaded at run time. Imports from "libc" are bound by the linker, which would fail with
    // musl.
    [LibraryImport("libc.so.6", EntryPoint = "mallopt")]
    private static partial int SetMallocOption(int option, int value);

    [LibraryImport("libc.so.6", EntryPoint = "pthread_attr_init")]
    private static unsafe partial int InitThreadAttributes(long* attributes);

    [LibraryImport("libc.so.6", EntryPoint = "pthread_attr_setstacksize")]
    private static unsafe partial int SetStackSize(long* attributes, nuint bytes);

    [LibraryImport("libc.so.6", EntryPoint = "pthread_setattr_default_np")]
    private static unsafe partial int SetDefaultThreadAttributes(long* attributes);
}
