using System.Globalization;
using System.Runtime.InteropServices;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// Resolves paths to physical locations. On Windows, where links are rare and bind mounts do not exist, paths are used as written.
/// Stateless.
/// </summary>
internal static unsafe partial class FileLocation
{
    private const int MaxPathBytes = 4096; // The limit of realpath on every system.
    private const int StatusBytes = 256,
        CurrentDirectory = -100,
        EmptyPath = 0x1000;
    private const uint LinksAndInodeMask = 0x104;

    // The statx call number depends on the architecture. On other architectures, paths are compared as text.
    private static readonly int StatxCallNumber = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 332,
        Architecture.Arm64 => 291,
        _ => -1,
    };

    /// <summary>Resolves the symbolic links in the existing part of a path.</summary>
    internal static string RealPath(string path) => Resolve(path, out _);

    /// <summary>Returns the device and inode of the nearest existing directory, followed by the remainder of the path.</summary>
    internal static string GetIdentity(string path)
    {
        var real = Resolve(path, out var existingPath);
        return TryGetStatus(CurrentDirectory, existingPath, out var status)
            ? string.Create(CultureInfo.InvariantCulture, $"{status.Device}:{status.Inode}{real[existingPath.Length..].TrimEnd('/')}")
            : real;
    }

    /// <summary>Returns the number of the device that holds a path, or 0 if it is unknown.</summary>
    internal static ulong GetDevice(string path) => TryGetStatus(CurrentDirectory, path, out var status) ? status.Device : 0;

    /// <summary>Returns whether an open file still has a name, meaning that it has not been unlinked.</summary>
    internal static bool HasName(int descriptor) => !TryGetStatus(descriptor, "", out var status) || status.Links > 0;

    private static string Resolve(string path, out string existingPath)
    {
        existingPath = path;
        if (OperatingSystem.IsWindows())
        {
            return path;
        }

        var buffer = stackalloc byte[MaxPathBytes + 1];
        for (var known = path; !string.IsNullOrEmpty(known); known = Path.GetDirectoryName(known))
        {
            if (RealPathOf(known, buffer) != null)
            {
                existingPath = Marshal.PtrToStringUTF8((nint)buffer)!;
                return known.Length == path.Length ? existingPath : Path.Join(existingPath, path[known.Length..]);
            }
        }

        return path;
    }

    private static bool TryGetStatus(int directory, string path, out (ulong Device, ulong Inode, uint Links) status)
    {
        status = default;
        if (!OperatingSystem.IsLinux() || StatxCallNumber < 0)
        {
            return false;
        }

        // struct statx is the same on all architectures: the link count is at byte 16, the inode at 32, and the device numbers at 136 and
        // 140.
        var bytes = stackalloc byte[StatusBytes];
        var name = Marshal.StringToCoTaskMemUTF8(path);
        var isKnown = Call(StatxCallNumber, directory, (byte*)name, path.Length == 0 ? EmptyPath : 0, LinksAndInodeMask, bytes) == 0;
        Marshal.FreeCoTaskMem(name);
        status = (((ulong)*(uint*)(bytes + 136) << 32) | *(uint*)(bytes + 140), *(ulong*)(bytes + 32), *(uint*)(bytes + 16));
        return isKnown;
    }

    [LibraryImport("libc", EntryPoint = "realpath", StringMarshalling = StringMarshalling.Utf8)]
    private static partial byte* RealPathOf(string path, byte* result);

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint Call(nint number, int directory, byte* path, int flags, uint mask, byte* result);
}
