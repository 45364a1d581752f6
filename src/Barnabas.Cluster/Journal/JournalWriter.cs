using System.Runtime.InteropServices;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log.Journal;

namespace Barnabas.Cluster.Journal;

/// <summary>
/// Writes the synced entries of all shards of a log directory. Whatever arrives during one sync forms the next frame, so the number of
/// syncs follows the disk's speed and not the number of partitions. Owned by its loop, which does nothing else.
/// </summary>
internal sealed class JournalWriter
{
    /// <summary>The size of the entries after which a frame takes no more. It is also the largest <see cref="JournalSync"/>.</summary>
    public const int FullFrameBytes = 1 << 20;

    private readonly DirectoryHealth _health;
    private readonly Action<SyncedJournalFile> _appended;
    private readonly List<JournalSync> _syncs = [];
    private readonly SyncedFrame _frame = new();
    private SyncedJournalFile? _file;
    private long _generation,
        _syncCount;

    /// <summary>Creates a writer without a file. <paramref name="appended"/> runs on its loop after each frame.</summary>
    public JournalWriter(Loop loop, DirectoryHealth health, Action<SyncedJournalFile> appended)
    {
        (Loop, _health, _appended) = (loop, health, appended);
        loop.TurnEnd = Write;
    }

    public Loop Loop { get; }

    /// <summary>The number of frames so far. Thread-safe.</summary>
    public long SyncCount => Volatile.Read(ref _syncCount);

    /// <summary>
    /// Completes the syncs that were posted before this call, and writes later ones to another file. Without a file, none may follow.
    /// <paramref name="done"/> runs on the writer's loop, and returns the previous file to the caller. Thread-safe.
    /// </summary>
    public void Switch(SyncedJournalFile? file, long generation, Action done) =>
        Loop.Post(
            new ActionTask(() =>
            {
                Write();
                (_file, _generation) = (file, generation);
                done();
            })
        );

    /// <summary>Adds a shard's entries to the frame of this turn.</summary>
    public void Add(JournalSync sync)
    {
        Check.That(_file is not null);
        _syncs.Add(sync);
        _frame.Add(sync.Entries);
        if (_frame.EntryBytes >= FullFrameBytes)
        {
            Write();
        }
    }

    private void Write()
    {
        if (_syncs.Count == 0)
        {
            return;
        }

        var isSynced = _health.Failure is null && TryAppend(_file!);
        foreach (var sync in CollectionsMarshal.AsSpan(_syncs))
        {
            sync.Complete(_generation, isSynced);
        }

        _syncs.Clear();
        _frame.Clear();
    }

    private bool TryAppend(SyncedJournalFile file)
    {
        try
        {
            _health.FreeSpace.RecordWrite(file.Append(_frame));
            Volatile.Write(ref _syncCount, _syncCount + 1);
            _appended(file);
            return true;
        }
        catch (IOException e)
        {
            SharedJournal.Report(_health, e);
            return false;
        }
    }
}
