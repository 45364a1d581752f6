using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Journal;

namespace Barnabas.Cluster.Journal;

/// <summary>
/// One shard's part of the shared journal: it turns staged batches into entries, and holds the shard's cache. Whatever it leaves staged,
/// the replica writes to its segment. Owned by the shard's loop.
/// </summary>
internal sealed class ShardJournal(SharedJournal journal, PartitionShard shard)
{
    private const long RetryUs = 500_000,
        HealthyWriteUs = 200;
    private const int MaxIdleSyncs = 4;

    // The kernel writes all dirty pages at once when it chooses to, and the syncs for acknowledgments then queue behind them.
    private const int MaxDirtyBytes = 256 << 10;

    private readonly Stack<JournalSync> _idleSyncs = [];
    private JournalBuffer? _buffer;
    private JournalPolicy _policy;
    private JournalSync? _sync;
    private int _syncingBytes;
    private long _dirtyBytes;
    private bool _isInUse;

    public SharedJournal Shared => journal;

    public Loop Loop => shard.Loop;

    /// <summary>Whether the shard has ever seen a journal file. Checkpoints skip the other shards. Thread-safe.</summary>
    public bool IsInUse => Volatile.Read(ref _isInUse);

    /// <summary>The cache, which is allocated on first use.</summary>
    public JournalBuffer Buffer => _buffer ??= new JournalBuffer(journal.Settings.CacheBytes / ShardSet.Count);

    private DirectoryHealth Health => shard.Health;

    /// <summary>
    /// Writes the small staged batches of topics that do not sync as one frame, if that pays. Call at the end of a turn, before the
    /// replicas write.
    /// </summary>
    public void WriteTurn(List<Replica> touched)
    {
        var mode = journal.Settings.GetMode();
        var isForced = mode == JournalMode.On;
        var isBatching = mode == JournalMode.Auto && touched.Count >= JournalPolicy.MinWritesPerTurn && CountSmallWrites(touched);
        if (isForced && touched.Exists(static replica => replica.Log is { HasStaged: true, Config.SyncsRecords: false }))
        {
            journal.Request(JournalKinds.Unsynced);
        }

        if (mode == JournalMode.Off || !TryUse() || journal.UnsyncedFile is not { } file)
        {
            return;
        }

        var maxBytes =
            isForced ? JournalPolicy.MaxBytes
            : _policy.IsPaused(Loop.NowUs) ? 0
            : JournalPolicy.SmallBytes;
        var hasFrame = false;
        try
        {
            foreach (var replica in touched)
            {
                // A direct write would first write the cached bytes back, so a log that has some stays in the journal.
                var bytes = GetUnsyncedBytes(replica);
                if (bytes > 0 && bytes <= maxBytes && (isForced || isBatching || replica.Log.HasCachedBytes))
                {
                    hasFrame |= Add(replica, bytes, file);
                }
            }

            if (hasFrame)
            {
                Write(file);
                WriteBack(emptiesCache: false);
            }
        }
        catch (IOException e)
        {
            SharedJournal.Report(Health, e);
        }
    }

    /// <summary>
    /// Makes the staged batches of a topic that syncs an entry of the journal's next sync. Returns false if they are still staged, because
    /// they are large or the journal cannot take them now.
    /// </summary>
    public bool TryAddToNextSync(Replica replica)
    {
        var bytes = replica.Log.JournalableBytes;
        if (bytes is 0 or > JournalPolicy.MaxBytes || journal.Settings.GetMode() == JournalMode.Off)
        {
            return false;
        }

        // Producers with acks=0 do not wait for syncs, so only this limit keeps a slow disk from filling the memory.
        journal.Request(JournalKinds.Synced);
        if (!TryUse() || !journal.TakesSyncedEntries || _syncingBytes + bytes > JournalWriter.FullFrameBytes)
        {
            return false;
        }

        try
        {
            if (Add(replica, bytes, file: null))
            {
                var entry = Buffer.TakeEntry();
                _syncingBytes += entry.Length;
                _sync ??= _idleSyncs.TryPop(out var idle) ? idle : new JournalSync(journal.Writer, this);
                _sync.Add(replica, entry, checksDirectory: replica.Syncs.OnJournalSyncStarted());
                WriteBack(emptiesCache: false);
                if (_dirtyBytes >= MaxDirtyBytes)
                {
                    _dirtyBytes = 0;
                    journal.Loop.Post(new ActionTask(Buffer.PrepareWriteOut()));
                }
            }
        }
        catch (IOException e)
        {
            SharedJournal.Report(Health, e);
        }

        return !replica.Log.HasStaged;
    }

    /// <summary>Requests the sync of this turn's entries.</summary>
    public void EndTurn()
    {
        if (_sync is { } sync)
        {
            _sync = null;
            journal.Writer.Loop.Post(sync);
        }
    }

    /// <summary>Takes a task back from the writer.</summary>
    public void OnSyncEnded(JournalSync sync)
    {
        _syncingBytes -= sync.SizeBytes;
        if (_idleSyncs.Count < MaxIdleSyncs)
        {
            _idleSyncs.Push(sync);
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
            SharedJournal.Report(Health, e);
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

        _dirtyBytes = 0;
        done(_buffer?.ListSyncedFiles() ?? []);
    }

    /// <summary>Forgets the entries of the retired journal files, and frees the cache if the journal is no longer in use.</summary>
    public void Release(long retiredGeneration)
    {
        _buffer?.Release(retiredGeneration);
        if (_buffer is { HasFiles: false } && journal.SizeBytes == 0)
        {
            _buffer = null;
        }
    }

    /// <summary>Closes the segments that a failed directory's journal still has entries for.</summary>
    public void Abandon() => _buffer?.Abandon();

    // Returns the size of the staged batches if an unsynced frame may take them, and otherwise 0.
    private static int GetUnsyncedBytes(Replica replica) =>
        replica is { Failure: null, Log: { Config.SyncsRecords: false, HasSyncedEntries: false } log } ? log.JournalableBytes : 0;

    // The flag is set before the files are read again, so a checkpoint that replaces them finds the flag set.
    private bool TryUse()
    {
        if (!_isInUse && journal.SizeBytes > 0)
        {
            Interlocked.Exchange(ref _isInUse, true);
        }

        return _isInUse;
    }

    // Returns whether this turn has enough small writes for a frame.
    private bool CountSmallWrites(List<Replica> touched)
    {
        var count = 0;
        foreach (var replica in touched)
        {
            count += GetUnsyncedBytes(replica) is > 0 and <= JournalPolicy.SmallBytes ? 1 : 0;
        }

        if (count < JournalPolicy.MinWritesPerTurn || _policy.IsPaused(Loop.NowUs))
        {
            return false;
        }

        if (_policy.CountWrites(count, Loop.NowUs))
        {
            journal.Request(JournalKinds.Unsynced);
        }

        return true;
    }

    // A full cache is emptied, after its open frame has been written to the file.
    private bool Add(Replica replica, int bytes, JournalFile? file)
    {
        if (bytes > Buffer.MaxEntryBytes)
        {
            return false;
        }

        if (Buffer.TryAdd(replica.Log, replica.TopicId))
        {
            return true;
        }

        if (file is not null)
        {
            Write(file);
        }

        WriteBack(emptiesCache: true);
        return Buffer.TryAdd(replica.Log, replica.TopicId);
    }

    private void Write(JournalFile file)
    {
        var startUs = Loop.MeasureUs();
        Health.RecordWrite(Buffer.WriteFrame(file), startUs, Loop);
        journal.OnAppended(file.SizeBytes, file);
    }

    private void WriteBack(bool emptiesCache)
    {
        if ((emptiesCache ? _buffer!.CachedFileCount : _buffer!.LargeFileCount) is > 0 and var fileCount)
        {
            var startUs = Loop.MeasureUs();
            var bytes = _buffer.WriteBack(emptiesCache);
            var endUs = Loop.MeasureUs();
            _dirtyBytes += bytes;
            Health.FreeSpace.RecordWrite(bytes);

            // With synced entries, these are the only writes of the shard's thread.
            Health.SlowDisk.RecordWrite(endUs - startUs - (fileCount * HealthyWriteUs), endUs, Loop);
        }

        if (emptiesCache)
        {
            _policy.OnCacheEmptied(_buffer.TakeCounts(), Loop.NowUs);
        }
    }
}
