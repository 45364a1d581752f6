using Barnabas.Base.Seams;

namespace Barnabas.Log;

/// <summary>Reads and writes small files as a whole. Stateless; blocks, so never call it on an I/O loop.</summary>
public static class SmallFile
{
    private const int MaxBytes = 1 << 28;

    /// <summary>Returns the contents of a file. Throws <see cref="IOException"/> if it is missing.</summary>
    public static byte[] Read(IDisk disk, string path)
    {
        using var file = disk.Open(path, FileOpen.Read);
        var length = file.Length;
        if (length > MaxBytes)
        {
            throw new CorruptLogException($"{path} has {length} bytes, which is too large for this type of file");
        }

        var bytes = new byte[length];
        var read = file.Read(bytes, 0);
        return read == bytes.Length ? bytes : bytes[..read];
    }

    /// <summary>Replaces a file atomically and durably: writes and syncs a temporary file, renames it, then syncs the directory.</summary>
    public static void Replace(IDisk disk, string path, ReadOnlySpan<byte> bytes)
    {
        WriteAndRename(disk, path, bytes);
        FaultPoint.Here("replace.before-directory-sync");
        disk.SyncDirectory(Path.GetDirectoryName(path)!);
    }

    /// <summary>Like <see cref="Replace"/>, but leaves the directory sync to the caller, so that several files can share one.</summary>
    internal static void WriteAndRename(IDisk disk, string path, ReadOnlySpan<byte> bytes)
    {
        var temporary = path + ".tmp";
        FaultPoint.Here("replace.before-write");
        using (var file = disk.Open(temporary, FileOpen.CreateOrTruncate))
        {
            file.Write(bytes, 0);
            FaultPoint.Here("replace.before-sync");
            file.Sync();
        }

        FaultPoint.Here("replace.before-rename");
        disk.Rename(temporary, path);
    }
}
