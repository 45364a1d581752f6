using Barnabas.Base.Seams;

namespace Barnabas.Log.Journal;

/// <summary>
/// A file with preallocated space and no contents, which exists while a log directory's journal is in use. Deleting it frees the space that
/// the cached bytes need in their segments, if another program has filled the disk. Stateless; blocks.
/// </summary>
public sealed class JournalReserve(IDisk disk, string logDirectory)
{
    /// <summary>The file's name in the log directory. Apache Kafka and earlier releases ignore it.</summary>
    public const string FileName = JournalFormat.DirectoryName + ".reserve";

    private readonly string _path = Path.Join(logDirectory, FileName);

    /// <summary>Creates or enlarges the file. Its name becomes durable with the next journal file.</summary>
    /// <exception cref="IOException">The disk failed or is full.</exception>
    public void Acquire(long bytes)
    {
        using var file = disk.Open(_path, FileOpen.OpenOrCreate);
        file.Reserve(bytes);
    }

    /// <summary>Deletes the file if it exists.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public void Release()
    {
        if (disk.FileExists(_path))
        {
            disk.Delete(_path);

            // Some file systems reuse the blocks only after the deletion is durable.
            disk.SyncDirectory(logDirectory);
        }
    }
}
