using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Journal;

namespace Barnabas.Cluster.Journal;

/// <summary>
/// One shard's part of the shared journal: it writes a turn's batches as one frame, and holds the shard's cache. Whatever it leaves staged,
/// the replica writes to its segment. Owned by the shard's loop.
/// </summary>
internal sealed class ShardJournal(SharedJournal journal, PartitionShard shard)
{
    private const long RetryUs = 500_000;
    private JournalBuffer? _buffer;
    private JournalPolicy _policy;
    private JournalSync? _sync;
    private bool _isInUse;

    public SharedJournal Shared => journal;

    public Loop Loop => shard.Loop;

    /// <summary>Whether the shard has ever seen a journal file. Checkpoints skip the other shards. Thread-safe.</summary>
    public bool IsInUse => Volatile.Read(ref _isInUse);

    private DirectoryHealth Health => shard.Health;

    /// <summary>Writes the staged batches for which the journal pays. Call at the end of a turn, before the replicas write.</summary>
    public void WriteTurn(List<Replica> touched)
    {
        var mode = journal.Settings.GetMode();
        var isBatching = mode == JournalMode.Auto && touched.Count >= JournalPolicy.MinWritesPerTurn && CountSmallWrites(touched);
        if (mode == JournalMode.On && touched.Exists(static replica => replica.Log.HasStaged))
        {
            journal.Request();
        }

        if (mode == JournalMode.Off || GetFile() is not { } file)
        {
            return;
        }

        var isForced = mode == JournalMode.On;
        var maxUnflushedBytes =
            isForced ? JournalPolicy.MaxBytes
            : _policy.IsPaused(Loop.NowUs) ? 0
            : JournalPolicy.SmallBytes;
        var maxDurableBytes = isForced || journal.SharesSyncs ? JournalPolicy.MaxBytes : 0;
        var hasFrame = false;
        try
        {
            foreach (var replica in touched)
            {
                var log = replica.Log;
                var bytes = replica.Failure is null ? replica.Log.JournalableBytes : 0;
                var isDurable = log.Config.MaxUnflushedRecords != long.MaxValue;

                // A direct write would first write the cached bytes back, so a log that has some stays in the journal.
                var maxBytes =
                    isDurable ? maxDurableBytes
                    : isForced || isBatching || log.HasCachedBytes ? maxUnflushedBytes
                    : 0;
                if (bytes > 0 && bytes <= maxBytes)
                {
                    hasFrame |= Add(replica, bytes, isDurable, file);
                }
            }

            if (hasFrame)
            {
                Write(file, emptiesCache: false);
            }
        }
        catch (IOException e)
        {
            OnError(e);
        }
    }

    /// <summary>Has the replica's flush completed by the journal's next sync, which must cover its log up to this offset.</summary>
    public void AwaitSync(Replica replica, long endOffset, bool checksDirectory) =>
        (_sync ??= new JournalSync(journal, Loop)).Waiters.Add((replica, endOffset, checksDirectory));

    /// <summary>Requests the sync that this turn's replicas wait for.</summary>
    public void EndTurn()
    {
        if (_sync is { } sync)
        {
            _sync = null;
            journal.Loop.Post(sync);
        }
    }

    /// <summary>Moves a log's cached bytes to its segment. Returns false if the disk is full or has failed.</summary>
    public bool TryWriteBack(PartitionLog log)
    {
        try
        {
            log.WriteBack();
            return true;
        }
        catch (IOException e)
        {
            OnError(e);
            return false;
        }
    }

    /// <summary>
    /// Empties the cache for a checkpoint. On a full disk, it uses the journal's reserve, and then waits for space.
    /// <paramref name="done"/> receives the files that the checkpoint must sync, and also runs if the directory fails.
    /// </summary>
    public void WriteBackAll(Action<List<IDiskFile>> done, bool mayUseReserve = true)
    {
        try
        {
            if (Health.Failure is null && _buffer is not null)
            {
                WriteBack(emptiesCache: true);
            }
        }
        catch (DiskFullException e) when (mayUseReserve)
        {
            Health.OnResourceExhausted(e);
            journal.UseReserve(() => Loop.Post(new ActionTask(() => WriteBackAll(done, mayUseReserve: false))));
            return;
        }
        catch (ResourceExhaustedException e) when (!journal.IsEnding)
        {
            Health.OnResourceExhausted(e);
            Loop.Timers.Set(new ActionTimer(() => WriteBackAll(done, mayUseReserve)), Loop.NowUs + RetryUs);
            return;
        }
        catch (IOException e)
        {
            Health.Fail(SharedJournal.Operation, e);
        }

        done(_buffer?.ListDurableFiles() ?? []);
    }

    /// <summary>Forgets the entries of the deleted journal files, and frees the cache if the journal is no longer in use.</summary>
    public void Release(long lastDeletedNumber)
    {
        _buffer?.Release(lastDeletedNumber);
        if (_buffer is { HasFiles: false } && journal.SizeBytes == 0)
        {
            _buffer = null;
        }
    }

    /// <summary>Closes the segments that a failed directory's journal still has entries for.</summary>
    public void Abandon() => _buffer?.Abandon();

    // The flag is set before the file is read again, so a checkpoint that replaces this file finds the flag set.
    private JournalFile? GetFile()
    {
        if (!_isInUse && journal.SizeBytes > 0)
        {
            Interlocked.Exchange(ref _isInUse, true);
        }

        return _isInUse ? journal.GetWritableFile() : null;
    }

    // Returns whether this turn has enough small writes for a frame.
    private bool CountSmallWrites(List<Replica> touched)
    {
        var count = 0;
        foreach (var replica in touched)
        {
            count += replica.Log.JournalableBytes is > 0 and <= JournalPolicy.SmallBytes ? 1 : 0;
        }

        if (count < JournalPolicy.MinWritesPerTurn || _policy.IsPaused(Loop.NowUs))
        {
            return false;
        }

        if (_policy.CountWrites(count, Loop.NowUs))
        {
            journal.Request();
        }

        return true;
    }

    private bool Add(Replica replica, int bytes, bool isDurable, JournalFile file)
    {
        var buffer = _buffer ??= new JournalBuffer(journal.Settings.CacheBytes / ShardSet.Count);
        if (bytes > buffer.MaxEntryBytes)
        {
            return false;
        }

        if (buffer.TryAdd(replica.Log, replica.TopicId, isDurable))
        {
            return true;
        }

        Write(file, emptiesCache: true);
        return buffer.TryAdd(replica.Log, replica.TopicId, isDurable);
    }

    private void Write(JournalFile file, bool emptiesCache)
    {
        var startUs = Loop.MeasureUs();
        Health.RecordWrite(_buffer!.WriteFrame(file), startUs, Loop);
        journal.OnAppended(file);
        WriteBack(emptiesCache);
    }

    private void WriteBack(bool emptiesCache)
    {
        if (_buffer!.WriteBack(emptiesCache) is > 0 and var bytes)
        {
            Health.FreeSpace.RecordWrite(bytes);
        }

        if (emptiesCache)
        {
            _policy.OnCacheEmptied(_buffer.TakeCounts(), Loop.NowUs);
        }
    }

    private void OnError(IOException error)
    {
        if (error is ResourceExhaustedException exhausted)
        {
            Health.OnResourceExhausted(exhausted);
        }
        else
        {
            Health.Fail(SharedJournal.Operation, error);
        }
    }
}
