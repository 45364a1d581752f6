using System.Globalization;
using System.Runtime.InteropServices;
using Barnabas.Shared;
using Microsoft.Win32.SafeHandles;

namespace Barnabas.Conformance.Support;

/// <summary>
/// An ext4 file system on a loop device, on which a test can simulate a power failure. Requires root. Owned by the test that created it,
/// and removed on disposal.
/// </summary>
internal sealed partial class LoopFileSystem : IDisposable
{
    private const uint Shutdown = 0x8004587d; // FS_IOC_SHUTDOWN
    private const uint NoLogFlush = 2;
    private readonly TempFolder folder = new();
    private bool isMounted;

    /// <summary>Creates and mounts the file system. Its journal is committed only on a sync or after ten minutes.</summary>
    public LoopFileSystem(int megabytes)
    {
        using (var image = File.Create(Image))
        {
            image.SetLength((long)megabytes << 20);
        }

        Directory.CreateDirectory(Path);
        Command.Run("mkfs.ext4", ["-q", "-F", "-E", "lazy_itable_init=0,lazy_journal_init=0", Image]).Succeeded();
        Mount();
    }

    /// <summary>The mount point.</summary>
    public string Path => folder.At("mounted");

    private string Image => folder.At("image");

    /// <summary>The reason why loop file systems are unavailable, or null.</summary>
    public static string? SkipReason { get; } = Probe();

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

    private static string? Probe()
    {
        if (Needs.GetSkipReason([Need.Linux, Need.Root]) is { } reason)
        {
            return reason;
        }

        try
        {
            using var probe = new LoopFileSystem(16);
            return null;
        }
        catch (Exception e)
        {
            return $"cannot mount ext4 on a loop device: {e.Message.Split('\n')[0]}";
        }
    }

    private void Mount()
    {
        Command.Run("mount", ["-o", "loop,commit=600", Image, Path]).Succeeded();
        isMounted = true;
    }

    private void Unmount()
    {
        Command.Run("umount", [Path]).Succeeded();
        isMounted = false;
    }

    private static SafeFileHandle Open(string path)
    {
        const int DirectoryReadOnly = 0x10000;
        var descriptor = OpenFile(path, DirectoryReadOnly);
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

/// <summary>The settings of the power failure tests. Stateless.</summary>
internal static class PowerCuts
{
    private const string Option = "BARNABAS_POWER_CUTS";

    /// <summary>The number of power failures in each test.</summary>
    public static int Count => int.Parse(Environment.GetEnvironmentVariable(Option) ?? "4", CultureInfo.InvariantCulture);

    /// <summary>The reason to skip the tests, or null.</summary>
    public static string? SkipReason =>
        Environment.GetEnvironmentVariable(Option) is null
            ? $"set {Option} to the number of power failures to simulate"
            : Target.GetSkipReason([Need.Root]) ?? LoopFileSystem.SkipReason;
}

/// <summary>A theory that simulates power failures. Skipped, with the reason, if that is not possible.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class PowerCutTheoryAttribute : TheoryAttribute
{
    public PowerCutTheoryAttribute() => Skip = PowerCuts.SkipReason;
}
