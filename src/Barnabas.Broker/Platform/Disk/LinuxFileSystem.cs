using System.Runtime.InteropServices;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>A file system that <c>syncfs</c> makes durable. Owned by the code that opened it.</summary>
internal sealed unsafe partial class LinuxFileSystem : IFileSystem
{
    private const uint Ext4 = 0xEF53,
        Xfs = 0x58465342,
        Btrfs = 0x9123683E,
        Tmpfs = 0x01021994;
    private const int BadDescriptor = 9;

    // syncfs reports write-back errors since Linux 5.8, and the errors of the file system's journal since 5.17.
    private static readonly Version FirstReliableKernel = new(5, 17);
    private readonly string _path;
    private int _descriptor;

    private LinuxFileSystem(string path, int descriptor)
    {
        _path = path;
        _descriptor = descriptor;
    }

    /// <summary>
    /// Opens the file system of a directory. Returns null if <c>syncfs</c> is forbidden, or may miss data or errors, as on layered, network
    /// and FUSE file systems.
    /// </summary>
    public static LinuxFileSystem? TryOpen(string directory)
    {
        // The type is the first field of struct statfs. With an invalid descriptor, syncfs only shows whether a filter forbids the call.
        var status = stackalloc ulong[32];
        return
            Environment.OSVersion.Version >= FirstReliableKernel
            && StatFs(directory, status) == 0
            && (uint)status[0] is Ext4 or Xfs or Btrfs or Tmpfs
            && SyncFs(-1) != 0
            && Marshal.GetLastPInvokeError() == BadDescriptor
            ? new LinuxFileSystem(directory, FileDiskNative.Open(directory, FileDiskNative.ReadOnly))
            : null;
    }

    /// <inheritdoc/>
    public void Sync()
    {
        if (SyncFs(_descriptor) != 0)
        {
            // Even a lack of space means that data was lost, so the error must not look temporary.
            var error = FileDiskNative.CreateException("syncfs", _path);
            throw new IOException(error.Message, error.HResult);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _descriptor, -1) is >= 0 and var descriptor)
        {
            FileDiskNative.Close(descriptor);
        }
    }

    [LibraryImport("libc", EntryPoint = "syncfs", SetLastError = true)]
    private static partial int SyncFs(int descriptor);

    [LibraryImport("libc", EntryPoint = "statfs", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatFs(string path, ulong* result);
}
