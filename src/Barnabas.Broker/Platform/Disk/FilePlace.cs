using System.Globalization;
using System.Runtime.InteropServices;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// Where paths lead. Windows has few links and no second mounts of a directory: a path is taken there as it is written. Stateless.
/// </summary>
internal static unsafe partial class FilePlace
{
    private const int PathBytesMax = 4096; // of realpath, on every system
    private const int StatusBytes = 256, CurrentFolder = -100, EmptyPath = 0x1000;
    private const uint WantsLinksAndInode = 0x104;

    // The calls' numbers depend on the processor; on others a path is told by its text alone.
    private static readonly int GetStatus = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 332,
        Architecture.Arm64 => 291,
        _ => -1,
    };

    /// <summary>The path without symbolic links, as far as it is there.</summary>
    internal static string RealPath(string path) => Resolve(path, out _);

    /// <summary>Device and number of the nearest directory that is there, and what is written behind it.</summary>
    internal static string IdentityOf(string path)
    {
        var real = Resolve(path, out var there);
        return StatusOf(CurrentFolder, there, out var status)
            ? string.Create(CultureInfo.InvariantCulture, $"{status.Device}:{status.Inode}{real[there.Length..].TrimEnd('/')}")
            : real;
    }

    /// <summary>The number of the device that a file or directory lies on; 0 where the system does not tell.</summary>
    internal static ulong DeviceOf(string path) => StatusOf(CurrentFolder, path, out var status) ? status.Device : 0;

    /// <summary>False for an open file that nobody finds any more, since its name was removed.</summary>
    internal static bool HasName(int descriptor) => !StatusOf(descriptor, "", out var status) || status.Links > 0;

    private static string Resolve(string path, out string there)
    {
        there = path;
        if (OperatingSystem.IsWindows())
        {
            return path;
        }

        var buffer = stackalloc byte[PathBytesMax + 1];
        for (var known = path; !string.IsNullOrEmpty(known); known = Path.GetDirectoryName(known))
        {
            if (RealPathOf(known, buffer) != null)
            {
                there = Marshal.PtrToStringUTF8((nint)buffer)!;
                return known.Length == path.Length ? there : Path.Join(there, path[known.Length..]);
            }
        }

        return path;
    }

    private static bool StatusOf(int folder, string path, out (ulong Device, ulong Inode, uint Links) status)
    {
        status = default;
        if (!OperatingSystem.IsLinux() || GetStatus < 0)
        {
            return false;
        }

        // struct statx is the same on every processor: links at byte 16, the inode at 32, the two halves of the device at 136 and 140.
        var bytes = stackalloc byte[StatusBytes];
        var name = Marshal.StringToCoTaskMemUTF8(path);
        var isKnown = Call(GetStatus, folder, (byte*)name, path.Length == 0 ? EmptyPath : 0, WantsLinksAndInode, bytes) == 0;
        Marshal.FreeCoTaskMem(name);
        status = (((ulong)*(uint*)(bytes + 136) << 32) | *(uint*)(bytes + 140), *(ulong*)(bytes + 32), *(uint*)(bytes + 16));
        return isKnown;
    }

    [LibraryImport("libc", EntryPoint = "realpath", StringMarshalling = StringMarshalling.Utf8)]
    private static partial byte* RealPathOf(string path, byte* result);

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint Call(nint number, int folder, byte* path, int flags, uint mask, byte* result);
}
