using Barnabas.Base.Seams;

namespace Barnabas.Log.Directories;

/// <summary>
/// An empty file in a partition directory, which shows that another log directory may have a newer copy. A move marks both copies before
/// either can replace the other, and the copy that the broker then uses loses its marker. Immutable; blocks.
/// </summary>
public sealed class MoveMarker(IDisk disk)
{
    /// <summary>The name of the file, which Kafka and earlier releases ignore.</summary>
    public const string FileName = "barnabas-moved";

    /// <summary>Returns whether a partition directory has the file.</summary>
    public bool Exists(string directory) => disk.FileExists(Path.Join(directory, FileName));

    /// <summary>Creates the file durably.</summary>
    /// <exception cref="IOException">The disk failed or is full, or the directory is inaccessible.</exception>
    public void Create(PartitionLog log)
    {
        disk.Open(GetPath(log), FileOpen.CreateOrTruncate).Dispose();
        disk.SyncDirectory(log.DirectoryPath);
    }

    /// <summary>Deletes the file durably, if it exists.</summary>
    /// <exception cref="IOException">The disk failed, or the directory is inaccessible.</exception>
    public void Delete(PartitionLog log)
    {
        if (Exists(log.DirectoryPath))
        {
            disk.Delete(GetPath(log));
            disk.SyncDirectory(log.DirectoryPath);
        }
    }

    private static string GetPath(PartitionLog log) => Path.Join(log.DirectoryPath, FileName);
}
