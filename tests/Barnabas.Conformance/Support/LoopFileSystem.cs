using System.Globalization;
using System.Runtime.InteropServices;
using Barnabas.Shared;
using Microsoft.Win32.SafeHandles;

namespace Barnabas.Conformance.Support;

/// <summary>
/// An ext4 or XFS file system on a loop device, on which a test can simulate a power failure. Requires root. Owned by the test that created
/// it, and unmounted on disposal.
/// </summary>
internal sealed partial class LoopFileSystem : IDisposable
{
    public const string Ext4 = "ext4",
        Xfs = "xfs";

    private const uint Shutdown = 0x8004587d; // FS_IOC_SHUTDOWN
    private const uint NoLogFlush = 2;
    private const int MinXfsMegabytes = 320;

    private static readonly Lazy<string?> Ext4Probe = new(() => Probe(Ext4, 16)),
        XfsProbe = new(() => Probe(Xfs, MinXfsMegabytes));

    private readonly TempFolder folder = new();
    private readonly string type;
    private bool isMounted;

    /// <summary>Creates and mounts the file system. The journal of ext4 is committed only on a sync or after ten minutes.</summary>
    /// <param name="megabytes">The size in MiB.</param>
    /// <param name="type"><see cref="Ext4"/> or <see cref="Xfs"/>.</param>
    /// <param name="path">The mount point, next to which the image remains after the disposal. By default, both are temporary.</param>
    public LoopFileSystem(int megabytes, string type = Ext4, string? path = null)
    {
        this.type = type;
        Path = path ?? folder.At("mounted");
        try
        {
            using (var image = File.Create(Image))
            {
                image.SetLength((long)megabytes << 20);
            }

            string[] options = type == Ext4 ? ["-F", "-E", "lazy_itable_init=0,lazy_journal_init=0"] : [];
            Command.Run($"mkfs.{type}", ["-q", .. options, Image]).Succeeded();
            Mount();
        }
        catch
        {
            folder.Dispose();
            throw;
        }
    }

    /// <summary>The mount point.</summary>
    public string Path { get; }

    private string Image => $"{Path}.{type}.img";

    /// <summary>The reason why ext4 on a loop device is unavailable, or null.</summary>
    public static string? SkipReason => Ext4Probe.Value;

    /// <summary>The reason why XFS on a loop device is unavailable, or null.</summary>
    public static string? XfsSkipReason => XfsProbe.Value;

    /// <summary>Simulates a power failure: unflushed data is lost, and all further writes fail.</summary>
    public void CutPower()
    {
        using var root = Open(Path);
        if (Control(root, Shutdown, NoLogFlush) != 0)
        {
            throw new IOException($"FS_IOC_SHUTDOWN of {Path}: errno {Marshal.GetLastPInvokeError()}");
        }
    }

    /// <summary>Blocks all writes for the given time, like a disk that keeps retrying.</summary>
    public void Freeze(int ms)
    {
        Command.Run("fsfreeze", ["--freeze", Path]).Succeeded();
        try
        {
            Thread.Sleep(ms);
        }
        finally
        {
            Command.Run("fsfreeze", ["--unfreeze", Path]).Succeeded();
        }
    }

    /// <summary>Remounts the file system, as a reboot does. No file may be open.</summary>
    public void Remount()
    {
        Unmount();
        Mount();
    }

    public void Dispose()
    {
        if (isMounted)
        {
            Unmount();
        }

        folder.Dispose();
    }

    private static string? Probe(string type, int megabytes)
    {
        if (Needs.GetSkipReason([Need.Linux, Need.Root]) is { } reason)
        {
            return reason;
        }

        try
        {
            using var probe = new LoopFileSystem(megabytes, type);
            return null;
        }
        catch (Exception e)
        {
            return $"cannot mount {type} on a loop device: {e.Message.Split('\n')[0]}";
        }
    }

    private void Mount()
    {
        Directory.CreateDirectory(Path);
        Command.Run("mount", ["-t", type, "-o", type == Ext4 ? "loop,commit=600" : "loop", Image, Path]).Succeeded();
        isMounted = true;
    }

    private void Unmount()
    {
        Command.Run("umount", [Path]).Succeeded();
        isMounted = false;

        // A mount namespace that another test has created meanwhile has a copy of the mount, which would keep the file system alive.
        // Removing the mount point detaches all copies.
        Directory.Delete(Path);
    }

    private static SafeFileHandle Open(string path)
    {
        // A child process that inherited the descriptor would prevent the unmount.
        const int ReadOnlyCloseOnExec = 0x80000;
        var descriptor = OpenFile(path, ReadOnlyCloseOnExec);
        return descriptor >= 0
            ? new SafeFileHandle(descriptor, ownsHandle: true)
            : throw new IOException(string.Create(CultureInfo.InvariantCulture, $"open {path}: errno {Marshal.GetLastPInvokeError()}"));
    }

    private static int Control(SafeFileHandle file, uint request, uint flags) => IoControl(file, request, ref flags);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenFile(string path, int flags);

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static partial int IoControl(SafeFileHandle file, nuint request, ref uint argument);
}
