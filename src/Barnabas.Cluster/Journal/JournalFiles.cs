using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log.Journal;

namespace Barnabas.Cluster.Journal;

/// <summary>
/// Creates, reuses and deletes the files of a <see cref="SharedJournal"/>, and holds the disk space for its cache. Owned by the loop of the
/// checkpoints; blocks.
/// </summary>
internal sealed class JournalFiles(JournalDependencies dependencies)
{
    // The cached bytes of a partition can need one more block than their size.
    private const long BlockBytes = 4096;

    private SyncedJournalFile? _spare;
    private long _lastNumber,
        _reservedBytes;
    private bool _hasReserveFile;

    /// <summary>Whether the disk has space for everything that the shards can cache. Thread-safe.</summary>
    public bool HasSpace => Volatile.Read(ref _reservedBytes) > 0 && Health.FreeSpace.Has(dependencies.Settings.CacheBytes);

    private DirectoryHealth Health => dependencies.Health;

    private JournalDirectory Folder => dependencies.Files.Journal;

    /// <summary>Returns an empty file for unsynced entries, or null if the disk is short of space or has failed.</summary>
    public JournalFile? TryCreate(long generation) =>
        TryReserveAndGet(() => Folder.CreateFile(++_lastNumber, generation, dependencies.Randomness.NextUInt64()));

    /// <summary>Like <see cref="TryCreate"/>, for synced entries. It prefers the file that <see cref="Reuse"/> has emptied.</summary>
    public SyncedJournalFile? TryCreateSynced()
    {
        var file = TryReserveAndGet(() => _spare ?? Folder.CreateSyncedFile(++_lastNumber, dependencies.Randomness.NextUInt64()));
        _spare = file is null ? _spare : null;
        return file;
    }

    /// <summary>Durably empties a file whose entries are all in synced segments, and keeps it for the next checkpoint.</summary>
    /// <exception cref="IOException">The disk has failed, or lacks a resource. The call may be repeated after the latter.</exception>
    public void Reuse(SyncedJournalFile file)
    {
        try
        {
            file.Reset(dependencies.Randomness.NextUInt64());
            _spare = file;
        }
        catch (DiskFullException)
        {
            // A copy-on-write file system needs space even to overwrite a block.
            Delete(file, file.Path);
        }
    }

    /// <summary>Closes and durably deletes a file.</summary>
    /// <exception cref="IOException">The disk has failed, or lacks a resource. The call may be repeated after the latter.</exception>
    public void Delete(IDisposable file, string path)
    {
        file.Dispose();
        Folder.Delete(path);
    }

    /// <summary>Deletes the file that <see cref="Reuse"/> has kept, if there is one. Throws like <see cref="Delete"/>.</summary>
    public void DeleteSpare()
    {
        if (_spare is not null)
        {
            Delete(_spare, _spare.Path);
            _spare = null;
        }
    }

    /// <summary>Closes the file that <see cref="Reuse"/> has kept, after the directory has failed.</summary>
    public void AbandonSpare()
    {
        _spare?.Dispose();
        _spare = null;
    }

    /// <summary>Frees the space that was reserved for the cache. Returns whether there was any.</summary>
    public bool ReleaseReserve()
    {
        if (!_hasReserveFile)
        {
            return false;
        }

        _hasReserveFile = false;
        Volatile.Write(ref _reservedBytes, 0);
        Health.Guard(dependencies.Files.JournalReserve.Release);
        return true;
    }

    private T? TryReserveAndGet<T>(Func<T> getFile)
        where T : class
    {
        T? file = null;
        var cacheBytes = dependencies.Settings.CacheBytes;
        var neededBytes = cacheBytes + (BlockBytes * dependencies.CountPartitions());
        var missingBytes = Math.Max(0, neededBytes - _reservedBytes);
        if (Health.FreeSpace.Has(cacheBytes + missingBytes))
        {
            Health.Guard(() =>
            {
                if (missingBytes > 0)
                {
                    // A failed attempt can leave a part of the space, which must be released too.
                    _hasReserveFile = true;
                    dependencies.Files.JournalReserve.Acquire(neededBytes);
                    Volatile.Write(ref _reservedBytes, neededBytes);
                }

                file = getFile();
            });
        }

        return file;
    }
}
