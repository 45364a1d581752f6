using Barnabas.Base.Seams;

namespace Barnabas.Log.Journal;

/// <summary>
/// One file of a log directory's shared journal. Thread-safe: shards append concurrently, each at a position that it has reserved. Every
/// method may throw <see cref="IOException"/>.
/// </summary>
public sealed class JournalFile : IDisposable
{
    private readonly IDisk _disk;
    private readonly IDiskFile _file;
    private readonly ulong _salt;
    private long _sizeBytes = JournalFormat.FileHeaderBytes;

    private JournalFile(IDisk disk, IDiskFile file, long number, ulong salt)
    {
        _disk = disk;
        _file = file;
        Number = number;
        _salt = salt;
    }

    /// <summary>The position of this file in the journal. A later file has a higher number.</summary>
    public long Number { get; }

    public long SizeBytes => Volatile.Read(ref _sizeBytes);

    /// <summary>Creates an empty file durably, and the journal's directory if it is missing. Blocks.</summary>
    internal static JournalFile Create(IDisk disk, string logDirectory, long number, ulong salt)
    {
        var directory = Path.Join(logDirectory, JournalFormat.DirectoryName);
        var path = Path.Join(directory, JournalFormat.GetFileName(number));
        IDiskFile? file = null;
        try
        {
            FaultPoint.Here("journal.before-directory");
            disk.CreateDirectory(directory);
            FaultPoint.Here("journal.before-file");
            file = disk.Open(path, FileOpen.CreateOrTruncate);
            file.Write(JournalFormat.CreateFileHeader(salt), 0);
            FaultPoint.Here("journal.before-header-sync");
            file.Sync();
            disk.SyncDirectory(directory);
            disk.SyncDirectory(logDirectory);
            return new JournalFile(disk, file, number, salt);
        }
        catch (IOException e)
        {
            file?.Dispose();
            if (e is ResourceExhaustedException)
            {
                Delete(disk, path);
            }

            throw;
        }
    }

    /// <summary>Makes every append that has returned durable. Blocks. Never retry after a failure.</summary>
    public void Sync()
    {
        FaultPoint.Here("journal.before-sync");
        _file.Sync();
    }

    /// <summary>
    /// Syncs the segments that rely on this file for durability. Then deletes the file durably, along with the journal's directory if that
    /// is empty. Blocks. It must not overlap with the creation of a file.
    /// </summary>
    public void Delete(IReadOnlyCollection<IDiskFile> durableSegments)
    {
        FaultPoint.Here("journal.before-segment-sync");
        _disk.SyncAll(durableSegments, []);
        Dispose();
        Delete(_disk, _file.Path);
    }

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

    /// <summary>Seals a frame and writes it to the page cache.</summary>
    internal void Append(Span<byte> frame)
    {
        JournalFormat.SealFrame(frame, _salt);
        FaultPoint.Here("journal.before-append");
        _file.Write(frame, Interlocked.Add(ref _sizeBytes, frame.Length) - frame.Length);
    }

    /// <summary>
    /// Deletes a file, and then the journal's directory if it is empty. That must be durable before a segment is truncated or replaced, or
    /// a power failure could restore entries that overwrite newer bytes. May be repeated.
    /// </summary>
    internal static void Delete(IDisk disk, string path)
    {
        var directory = Path.GetDirectoryName(path)!;
        if (disk.DirectoryExists(directory))
        {
            FaultPoint.Here("journal.before-delete");
            disk.Delete(path);
            FaultPoint.Here("journal.before-delete-is-durable");
            disk.SyncDirectory(directory);
        }

        DeleteDirectoryIfEmpty(disk, directory);
    }

    internal static void DeleteDirectoryIfEmpty(IDisk disk, string directory)
    {
        if (!disk.DirectoryExists(directory) || disk.List(directory).Count == 0)
        {
            FaultPoint.Here("journal.before-directory-delete");
            disk.DeleteDirectory(directory);
            disk.SyncDirectory(Path.GetDirectoryName(directory)!);
        }
    }
}
