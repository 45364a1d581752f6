using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Disks;

/// <summary>A small dedicated file system, in memory or on a loop device. Requires root. Owned by the test that created it.</summary>
internal sealed class SmallFileSystem : IDisposable
{
    private readonly TempFolder folder = new();

    /// <summary>Creates and mounts the file system.</summary>
    /// <param name="type">tmpfs or ext4.</param>
    /// <param name="megabytes">The size in MiB.</param>
    public SmallFileSystem(string type, int megabytes)
    {
        Directory.CreateDirectory(Root);
        if (type == "tmpfs")
        {
            Command.Run("mount", ["-t", "tmpfs", "-o", $"size={megabytes}m", "none", Root]).Succeeded();
            return;
        }

        using (var image = File.Create(folder.At("image")))
        {
            image.SetLength((long)megabytes << 20);
        }

        Command.Run("mkfs.ext4", ["-q", "-F", "-m", "0", folder.At("image")]).Succeeded();
        Command.Run("mount", ["-o", "loop", folder.At("image"), Root]).Succeeded();
    }

    private string Root => folder.At("mounted");

    private string FillerPath => At("filler");

    /// <summary>Returns a path inside the file system.</summary>
    public string At(string name) => Path.Combine(Root, name);

    /// <summary>Fills the file system until only the given number of bytes is free.</summary>
    public void Fill(long freeBytes)
    {
        using var file = File.Create(FillerPath);
        var block = new byte[64 << 10];
        while (GetFreeBytes() > freeBytes)
        {
            try
            {
                file.Write(block.AsSpan(0, (int)Math.Clamp(GetFreeBytes() - freeBytes, 1, block.Length)));
                file.Flush();
            }
            catch (IOException)
            {
                return;
            }
        }
    }

    /// <summary>Frees the space that <see cref="Fill"/> used.</summary>
    public void DeleteFiller() => File.Delete(FillerPath);

    public void Dispose()
    {
        Command.Run("umount", [Root]).Succeeded();
        folder.Dispose();
    }

    private long GetFreeBytes() => new DriveInfo(Root).AvailableFreeSpace;
}
