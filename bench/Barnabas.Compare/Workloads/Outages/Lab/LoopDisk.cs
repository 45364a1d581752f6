using System.ComponentModel;
using System.Diagnostics;

namespace Barnabas.Compare.Workloads.Outages.Lab;

/// <summary>An ext4 file system on a loop device, whose image and mount point share a directory. Needs root. Immutable.</summary>
/// <param name="Folder">The mount point.</param>
internal sealed record LoopDisk(string Folder)
{
    /// <summary>The size of the sparse image.</summary>
    public const long SizeBytes = 2L << 30;

    private const uint FreezeRequest = 0xC0045877,
        ThawRequest = 0xC0045878,
        ShutdownRequest = 0x8004587D,
        WithoutLogFlush = 2;

    private string Image => $"{Folder}.img";

    private string Ballast => Path.Combine(Folder, "ballast");

    // On an ordinary folder, a request would reach the file system of the machine.
    private bool IsMounted => DriveInfo.GetDrives().Any(drive => drive.Name == Folder);

    /// <summary>Unmounts and deletes file systems, in any state. A failure does not keep the others mounted.</summary>
    public static void DeleteAll(LoopDisk[] disks)
    {
        Array.ForEach(disks, disk => disk.Thaw());
        if (Array.FindAll(disks, disk => !disk.TryDelete()) is [_, ..] mounted)
        {
            throw new IOException($"cannot unmount {string.Join(", ", mounted.Select(disk => disk.Folder))}");
        }
    }

    /// <exception cref="NotSupportedException">This user or machine cannot mount it.</exception>
    public void Create()
    {
        Directory.CreateDirectory(Folder);
        using (var image = File.Create(Image))
        {
            image.SetLength(SizeBytes);
        }

        if (!TryRun("mkfs.ext4", "-q", "-F", "-m", "0", Image) || !TryRun("mount", "-o", "loop", Image, Folder))
        {
            throw new NotSupportedException("mounting a loop device needs root, mkfs.ext4, mount and a free loop device.");
        }
    }

    /// <summary>Returns the time for which the loop device has had requests in progress.</summary>
    public double GetBusySeconds()
    {
        string device = "";
        ChildProcess.Run(["mountpoint", "--fs-devno", Folder], Path.GetDirectoryName(Folder)!, onLine: line => device = line);
        var fields = File.ReadAllText($"/sys/dev/block/{device}/stat").Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return double.Parse(fields[9], provider: null) / 1000;
    }

    /// <summary>Blocks all writes.</summary>
    public void Freeze() => Require(TryControl(FreezeRequest), "freeze");

    public void Thaw() => TryControl(ThawRequest);

    /// <summary>Loses the data that is not flushed, and fails all later calls with EIO.</summary>
    public void CutPower() => Require(TryControl(ShutdownRequest, WithoutLogFlush), "shut down");

    /// <summary>Mounts the file system again, as a reboot does. No file may be open.</summary>
    public void Remount() => Require(TryRun("umount", Folder) && TryRun("mount", "-o", "loop", Image, Folder), "remount");

    /// <summary>Occupies the free space, except for some bytes.</summary>
    public void Fill(long freeBytes)
    {
        Require(IsMounted, "fill");
        Directory.CreateDirectory(Ballast);
        for (var (bytes, number) = (SizeBytes, 0); bytes >= 4096; number++)
        {
            var fits = new DriveInfo(Folder).AvailableFreeSpace - bytes >= freeBytes;
            bytes /= fits && TryRun("fallocate", "-l", $"{bytes}", Path.Combine(Ballast, $"{number}")) ? 1 : 2;
        }

        Require(new DriveInfo(Folder).AvailableFreeSpace < freeBytes + (1 << 20), "fill");
    }

    public void FreeSpace() => Directory.Delete(Ballast, recursive: true);

    private bool TryDelete()
    {
        // A killed process that waits for a frozen disk exits only after the thaw, so the first attempts can find the disk busy.
        for (var attempt = 0; attempt < 100 && IsMounted && !TryRun("umount", Folder); attempt++)
        {
            Thread.Sleep(100);
        }

        File.Delete(Image);
        return !IsMounted;
    }

    // Unlike a ChildProcess, this also runs after an interruption.
    private static bool TryRun(params string[] command)
    {
        try
        {
            using var process = Process.Start(new ProcessStartInfo(command[0], command[1..]) { RedirectStandardError = true })!;
            process.WaitForExit();
            return process.ExitCode == 0;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }

    private bool TryControl(uint request, uint argument = 0) => IsMounted && Linux.TryControl(Folder, request, argument);

    private void Require(bool hasSucceeded, string action)
    {
        if (!hasSucceeded)
        {
            throw new IOException($"cannot {action} the file system at {Folder}");
        }
    }
}
