using System.Runtime.InteropServices;

namespace Barnabas.Broker.Platform;

/// <summary>The soft resource limits of this process (<c>ulimit</c>). <see cref="long.MaxValue"/> means unlimited. Stateless.</summary>
public static unsafe partial class ResourceLimits
{
    private const int OpenFilesOnLinux = 7,
        OpenFilesOnMacOS = 8,
        AddressSpaceOnLinux = 9;

    /// <summary>The maximum number of open files and sockets (<c>RLIMIT_NOFILE</c>).</summary>
    public static long OpenFiles =>
        OperatingSystem.IsWindows() ? long.MaxValue : GetSoftLimit(OperatingSystem.IsMacOS() ? OpenFilesOnMacOS : OpenFilesOnLinux);

    /// <summary>The maximum size of the address space in bytes (<c>RLIMIT_AS</c>). It is read only on Linux.</summary>
    public static long AddressSpaceBytes => OperatingSystem.IsLinux() ? GetSoftLimit(AddressSpaceOnLinux) : long.MaxValue;

    private static long GetSoftLimit(int resource)
    {
        var limits = stackalloc ulong[2];
        return GetLimit(resource, limits) == 0 ? (long)Math.Min(limits[0], long.MaxValue) : long.MaxValue;
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, ulong* limits);
}
