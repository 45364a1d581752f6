using Barnabas.Base.Seams;

namespace Barnabas.Log.Journal;

/// <summary>
/// Creates and deletes the files of a log directory's shared journal, and the directory that holds them. Calls must not overlap. Stateless;
/// every method blocks, and may throw <see cref="IOException"/>.
/// </summary>
public sealed class JournalDirectory(IDisk disk, string logDirectory)
{
    private readonly string _path = Path.Join(logDirectory, JournalFormat.DirectoryName);

    /// <summary>Creates an empty file for unsynced entries durably.</summary>
    /// <param name="number">The name of the file, which must be higher than that of any other.</param>
    /// <param name="generation">See <see cref="JournalFile.Generation"/>.</param>
    /// <param name="salt">A random number.</param>
    public JournalFile CreateFile(long number, long generation, ulong salt) =>
        Create(number, file => new JournalFile(file, generation, salt));

    /// <summary>Creates an empty file for synced entries durably.</summary>
    /// <param name="number">The name of the file, which must differ from that of any other.</param>
    /// <param name="salt">A random number.</param>
    public SyncedJournalFile CreateSyncedFile(long number, ulong salt) => Create(number, file => new SyncedJournalFile(file, salt));

    /// <summary>Syncs the segments that rely on a file for their durability.</summary>
    public void SyncSegments(IReadOnlyCollection<IDiskFile> segments)
    {
        FaultPoint.Here("journal.before-segment-sync");
        disk.SyncAll(segments, []);
    }

    /// <summary>
    /// Deletes a closed file, and then the directory if it is empty. That must be durable before a segment is truncated or replaced, or a
    /// power failure could restore entries that overwrite newer bytes. May be repeated.
    /// </summary>
    public void Delete(string file)
    {
        if (disk.DirectoryExists(_path))
        {
            FaultPoint.Here("journal.before-delete");
            disk.Delete(file);
            FaultPoint.Here("journal.before-delete-is-durable");
            disk.SyncDirectory(_path);
        }

        DeleteIfEmpty();
    }

    /// <summary>Deletes the directory durably, unless it has entries.</summary>
    internal void DeleteIfEmpty()
    {
        if (!disk.DirectoryExists(_path) || disk.List(_path).Count == 0)
        {
            FaultPoint.Here("journal.before-directory-delete");
            disk.DeleteDirectory(_path);
            disk.SyncDirectory(logDirectory);
        }
    }

    private T Create<T>(long number, Func<IDiskFile, T> format)
    {
        var path = Path.Join(_path, JournalFormat.GetFileName(number));
        IDiskFile? file = null;
        try
        {
            FaultPoint.Here("journal.before-directory");
            disk.CreateDirectory(_path);
            FaultPoint.Here("journal.before-file");
            file = disk.Open(path, FileOpen.CreateOrTruncate);
            var formatted = format(file);
            disk.SyncDirectory(_path);
            disk.SyncDirectory(logDirectory);
            return formatted;
        }
        catch (IOException e)
        {
            file?.Dispose();
            if (e is ResourceExhaustedException)
            {
                Delete(path);
            }

            throw;
        }
    }
}
