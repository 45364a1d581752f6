using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log.Directories;
using Barnabas.Log.Journal;

namespace Barnabas.Cluster.Journal;

/// <summary>The dependencies of a <see cref="SharedJournal"/>.</summary>
/// <param name="Settings">The journal's settings.</param>
/// <param name="Files">The log directory.</param>
/// <param name="Health">The state of its disk.</param>
/// <param name="Loop">A loop with a dedicated thread, because every durable acknowledgment waits for its syncs.</param>
/// <param name="Deletions">A loop for the slow end of a checkpoint, which must not delay those syncs.</param>
/// <param name="Randomness">Generates the salts of the files.</param>
public sealed record JournalDependencies(
    JournalSettings Settings,
    LogDirectory Files,
    DirectoryHealth Health,
    Loop Loop,
    Loop Deletions,
    Randomness Randomness
)
{
    /// <summary>Returns the number of partitions in the directory, on any thread.</summary>
    public Func<int> CountPartitions { get; init; } = static () => 0;
}

/// <summary>
/// The shared journal of one log directory. It exists on disk only while shards request it. A checkpoint switches the shards to a new file
/// or to none, has them empty their caches, and deletes the old file. Owned by its loop; the members that shards call are thread-safe.
/// </summary>
public sealed class SharedJournal
{
    /// <summary>Names the journal in the message about a failed directory.</summary>
    internal const string Operation = "the shared journal";

    // The number of concurrent flushes from which one sync of the journal is faster.
    private const int MinFlushes = 4;
    private const long RetryUs = 500_000;

    // The cached bytes of a partition can need one more block than their size.
    private const long BlockBytes = 4096;

    private readonly JournalDependencies _dependencies;
    private readonly ShardJournal[] _shards;
    private readonly List<JournalSync> _syncs = [];
    private readonly ActionTimer _timer;
    private List<Action> _drainCallbacks = [];
    private JournalFile? _file,
        _retiring;
    private Action? _stopped;
    private long _lastNumber,
        _fullNumber,
        _syncCount,
        _reservedBytes;
    private int _isRequested,
        _isDrainRequested,
        _flushCount;
    private bool _isCheckpointing,
        _sharesSyncs,
        _hasSharedSyncs,
        _isEnding,
        _hasReserveFile,
        _hasLeftFile;

    /// <summary>Creates the journal and attaches it to the directory's shards. Call before the first replica is created.</summary>
    public SharedJournal(JournalDependencies dependencies, IEnumerable<PartitionShard> shards)
    {
        _dependencies = dependencies;
        _shards = [.. shards.Select(shard => shard.Journal = new ShardJournal(this, shard))];
        _timer = new ActionTimer(OnTimer);
        Loop.TurnEnd = Sync;
    }

    /// <summary>The size of the file that takes new batches, or 0 if the journal is not in use. Thread-safe.</summary>
    public long SizeBytes => Volatile.Read(ref _file)?.SizeBytes ?? 0;

    /// <summary>Whether a file could not be deleted, so that it has records for the next startup. Thread-safe.</summary>
    public bool HasLeftFile => Volatile.Read(ref _hasLeftFile);

    /// <summary>The number of syncs that completed flushes so far. Thread-safe.</summary>
    public long SyncCount => Volatile.Read(ref _syncCount);

    internal JournalSettings Settings => _dependencies.Settings;

    internal Loop Loop => _dependencies.Loop;

    /// <summary>Whether enough partitions have recently waited for a flush at the same time. Thread-safe.</summary>
    internal bool SharesSyncs => Volatile.Read(ref _sharesSyncs);

    /// <summary>Whether a checkpoint must fail instead of waiting for disk space. Thread-safe.</summary>
    internal bool IsEnding => Volatile.Read(ref _isEnding);

    private DirectoryHealth Health => _dependencies.Health;

    /// <summary>Stops checkpoints from waiting for free space, so that they do not block shutdown. Thread-safe.</summary>
    public void StopWaitingForSpace() => Volatile.Write(ref _isEnding, true);

    /// <summary>
    /// Moves everything to the segments and deletes the journal, unless the directory fails. <paramref name="done"/> runs on any thread.
    /// Call from any thread, after the replicas are offline.
    /// </summary>
    public void Stop(Action done) =>
        Post(() =>
        {
            StopWaitingForSpace();
            _stopped = done;
            Continue();
        });

    /// <summary>
    /// Returns the file for new frames, or null. The caller may use it until the end of its turn. A nearly full disk has none, because the
    /// cache must still fit in the segments. Thread-safe.
    /// </summary>
    internal JournalFile? GetWritableFile() =>
        Volatile.Read(ref _file) is { } file
        && file.SizeBytes < 2 * Settings.FileBytes
        && Volatile.Read(ref _reservedBytes) > 0
        && Health.FreeSpace.Has(Settings.CacheBytes)
            ? file
            : null;

    /// <summary>
    /// Frees the reserved space during a checkpoint that has found the disk full, and runs <paramref name="released"/> on the journal's
    /// loop. The journal then takes no more frames until a later checkpoint has reserved the space again. Thread-safe.
    /// </summary>
    internal void UseReserve(Action released) =>
        Post(() =>
        {
            if (ReleaseReserve())
            {
                // Shards may already have cached bytes for the next file.
                RequestDrain();
            }

            released();
        });

    /// <summary>Opens the journal, or keeps it open past the next checkpoint. Thread-safe.</summary>
    internal void Request()
    {
        if (Volatile.Read(ref _isRequested) == 0 && Interlocked.Exchange(ref _isRequested, 1) == 0)
        {
            Post(Continue);
        }
    }

    /// <summary>Starts a checkpoint if an append has filled the file. Thread-safe.</summary>
    internal void OnAppended(JournalFile file)
    {
        if (file.SizeBytes >= Settings.FileBytes && Interlocked.Exchange(ref _fullNumber, file.Number) != file.Number)
        {
            Post(Continue);
        }
    }

    /// <summary>Starts a checkpoint soon. Thread-safe.</summary>
    internal void RequestDrain()
    {
        if (Volatile.Read(ref _isDrainRequested) == 0 && Interlocked.Exchange(ref _isDrainRequested, 1) == 0)
        {
            Post(Continue);
        }
    }

    /// <summary>
    /// Runs <paramref name="drained"/> on the journal's loop once every entry so far is in its segment and deleted from the journal, or the
    /// directory has failed. Thread-safe.
    /// </summary>
    internal void AfterDrain(Action drained) =>
        Post(() =>
        {
            _drainCallbacks.Add(drained);
            Continue();
        });

    /// <summary>
    /// Counts the flushes of single logs that acknowledgments wait for: 1 at the start of one, -1 at its end. Thread-safe.
    /// </summary>
    internal void CountFlush(int change)
    {
        if (Interlocked.Add(ref _flushCount, change) >= MinFlushes && !SharesSyncs && Settings.GetMode() == JournalMode.Auto)
        {
            Volatile.Write(ref _sharesSyncs, true);
            Request();
        }
    }

    /// <summary>Completes a shard's request with the sync at the end of this turn. Call on the journal's loop.</summary>
    internal void AddToNextSync(JournalSync sync) => _syncs.Add(sync);

    // Older files need no sync: a checkpoint syncs a file with durable entries before it lets go of it.
    private void Sync()
    {
        if (_syncs.Count == 0)
        {
            return;
        }

        Health.Guard(() =>
        {
            _retiring?.Sync();
            _file?.Sync();
        });
        if (Health.Failure is null)
        {
            if (_syncs.Sum(sync => sync.Waiters.Count) >= MinFlushes)
            {
                _hasSharedSyncs = true;
                Request();
            }

            Volatile.Write(ref _syncCount, _syncCount + 1);
            _syncs.ForEach(sync => sync.Complete());
        }

        _syncs.Clear();
    }

    private void OnTimer()
    {
        Volatile.Write(ref _sharesSyncs, SharesSyncs && _hasSharedSyncs);
        _hasSharedSyncs = false;
        var staysOpen = Interlocked.Exchange(ref _isRequested, 0) == 1;
        if (_file is not null && !_isCheckpointing)
        {
            StartCheckpoint(staysOpen);
        }

        if (_file is not null)
        {
            Loop.Timers.Set(_timer, Loop.DueIn(Settings.CheckpointMs));
        }
    }

    // Takes the next step that is due. Only one checkpoint runs at a time.
    private void Continue()
    {
        if (_isCheckpointing)
        {
            return;
        }

        var isDrainRequested = Interlocked.Exchange(ref _isDrainRequested, 0) == 1;
        if (_file is not null)
        {
            if (isDrainRequested || _drainCallbacks.Count > 0 || _stopped is not null || _file.SizeBytes >= Settings.FileBytes)
            {
                StartCheckpoint(staysOpen: true);
            }

            return;
        }

        ReleaseReserve();
        TakeDrainCallbacks().ForEach(drained => drained());
        if (_stopped is { } stopped)
        {
            _stopped = null;
            Loop.Timers.Cancel(_timer);
            OnShards(shard => shard.Abandon(), stopped);
        }
        else if (Volatile.Read(ref _isRequested) == 1 && !IsEnding)
        {
            Volatile.Write(ref _file, TryCreateFile());
            if (_file is null)
            {
                ReleaseReserve();
            }

            Loop.Timers.Set(_timer, Loop.DueIn(Settings.CheckpointMs));
        }
    }

    private JournalFile? TryCreateFile()
    {
        JournalFile? file = null;
        var neededBytes = Settings.CacheBytes + (BlockBytes * _dependencies.CountPartitions());
        var missingBytes = Math.Max(0, neededBytes - _reservedBytes);
        if (!IsEnding && Settings.GetMode() != JournalMode.Off && Health.FreeSpace.Has(Settings.CacheBytes + missingBytes))
        {
            Health.Guard(() =>
            {
                if (missingBytes > 0)
                {
                    // A failed attempt can leave a part of the space, which must be released too.
                    _hasReserveFile = true;
                    _dependencies.Files.JournalReserve.Acquire(neededBytes);
                    Volatile.Write(ref _reservedBytes, neededBytes);
                }

                file = _dependencies.Files.CreateJournalFile(++_lastNumber, _dependencies.Randomness.NextUInt64());
            });
        }

        return file;
    }

    // Returns whether there was a reserve.
    private bool ReleaseReserve()
    {
        if (!_hasReserveFile)
        {
            return false;
        }

        _hasReserveFile = false;
        Volatile.Write(ref _reservedBytes, 0);
        Health.Guard(_dependencies.Files.JournalReserve.Release);
        return true;
    }

    // A shard that runs the task below has ended every turn in which it could still see the old file.
    private void StartCheckpoint(bool staysOpen)
    {
        var old = _file!;
        var drained = TakeDrainCallbacks();
        _isCheckpointing = true;
        _retiring = old;
        Interlocked.Exchange(ref _file, staysOpen ? TryCreateFile() : null);
        var durable = new List<IDiskFile>?[_shards.Length];
        OnShards(
            (shard, done) =>
                shard.WriteBackAll(files =>
                {
                    durable[Array.IndexOf(_shards, shard)] = files;
                    done();
                }),
            () => Post(() => Retire(old, [.. durable.SelectMany(files => files ?? [])], drained))
        );
    }

    private void Retire(JournalFile old, List<IDiskFile> durable, List<Action> drained)
    {
        if (durable.Count > 0)
        {
            Health.Guard(old.Sync);
        }

        _retiring = null;
        _dependencies.Deletions.Post(new ActionTask(() => Delete(old, durable, drained)));
    }

    // Runs on the loop for deletions. The other segments need no sync, because the page cache is all that their topics promise.
    private void Delete(JournalFile old, List<IDiskFile> durable, List<Action> drained)
    {
        try
        {
            if (Health.Failure is null)
            {
                old.Delete(durable);
                OnShards(shard => shard.Release(old.Number), () => Post(() => EndCheckpoint(drained)));
                return;
            }
        }
        catch (ResourceExhaustedException e) when (!IsEnding)
        {
            Health.OnResourceExhausted(e);
            var loop = _dependencies.Deletions;
            loop.Timers.Set(new ActionTimer(() => Delete(old, durable, drained)), loop.NowUs + RetryUs);
            return;
        }
        catch (IOException e)
        {
            Health.Fail(Operation, e);
        }

        Volatile.Write(ref _hasLeftFile, true);
        old.Dispose();
        Post(() => EndCheckpoint(drained));
    }

    private void EndCheckpoint(List<Action> drained)
    {
        _isCheckpointing = false;
        drained.ForEach(callback => callback());
        Continue();
    }

    private List<Action> TakeDrainCallbacks()
    {
        var callbacks = _drainCallbacks;
        _drainCallbacks = [];
        return callbacks;
    }

    private void OnShards(Action<ShardJournal> action, Action done) =>
        OnShards(
            (shard, ended) =>
            {
                action(shard);
                ended();
            },
            done
        );

    private void OnShards(Action<ShardJournal, Action> step, Action done) =>
        AsyncSteps.RunConcurrently(
            _shards
                .Where(shard => shard.IsInUse)
                .Select<ShardJournal, Action<Action>>(shard => ended => shard.Loop.Post(new ActionTask(() => step(shard, ended)))),
            done
        );

    private void Post(Action action) => Loop.Post(new ActionTask(action));
}
