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
/// <param name="Syncs">A loop with a dedicated thread, because acknowledgments wait for its syncs.</param>
/// <param name="Checkpoints">A loop for all other work, which blocks too, and must not delay those syncs.</param>
/// <param name="Randomness">Generates the salts of the files.</param>
public sealed record JournalDependencies(
    JournalSettings Settings,
    LogDirectory Files,
    DirectoryHealth Health,
    Loop Syncs,
    Loop Checkpoints,
    Randomness Randomness
)
{
    /// <summary>Returns the number of partitions in the directory, on any thread.</summary>
    public Func<int> CountPartitions { get; init; } = static () => 0;
}

/// <summary>The kinds of entries, each of which has its own journal files.</summary>
[Flags]
internal enum JournalKinds
{
    None = 0,
    Unsynced = 1,
    Synced = 2,
}

/// <summary>
/// The shared journal of one log directory. It exists on disk only while shards request it. A checkpoint begins the next generation of
/// files, has the shards empty their caches, and retires the old files. Owned by the loop of the checkpoints; the members that shards call
/// are thread-safe.
/// </summary>
public sealed class SharedJournal
{
    /// <summary>Names the journal in the message about a failed directory.</summary>
    internal const string Operation = "the shared journal";

    private const long RetryUs = 500_000;

    private readonly JournalDependencies _dependencies;
    private readonly JournalFiles _files;
    private readonly ShardJournal[] _shards;
    private readonly ProcedureSteps _steps;
    private readonly ActionTimer _timer;
    private List<Action> _drainCallbacks = [];
    private JournalFile? _unsynced;
    private SyncedJournalFile? _synced;
    private Action? _stopped,
        _endPause;
    private long _generation;
    private int _requested,
        _isDrainRequested;
    private bool _isCheckpointing,
        _isEnding,
        _hasLeftFile;

    /// <summary>Creates the journal and attaches it to the directory's shards. Call before the first replica is created.</summary>
    public SharedJournal(JournalDependencies dependencies, IEnumerable<PartitionShard> shards)
    {
        _dependencies = dependencies;
        _files = new JournalFiles(dependencies);
        _steps = new ProcedureSteps(Loop, Post);
        _timer = new ActionTimer(OnTimer);
        Writer = new JournalWriter(dependencies.Syncs, Health, file => OnAppended(file.SizeBytes, file));
        _shards = [.. shards.Select(shard => shard.Journal = new ShardJournal(this, shard))];
    }

    /// <summary>The size of the files that take new batches, or 0 if the journal is not in use. Thread-safe.</summary>
    public long SizeBytes => (Volatile.Read(ref _unsynced)?.SizeBytes ?? 0) + (Volatile.Read(ref _synced)?.SizeBytes ?? 0);

    /// <summary>Whether a file could not be deleted, so that it has records for the next startup. Thread-safe.</summary>
    public bool HasLeftFile => Volatile.Read(ref _hasLeftFile);

    /// <summary>The number of syncs of entries so far. Thread-safe.</summary>
    public long SyncCount => Writer.SyncCount;

    internal JournalSettings Settings => _dependencies.Settings;

    internal JournalWriter Writer { get; }

    internal Loop Loop => _dependencies.Checkpoints;

    /// <summary>Whether a checkpoint must fail instead of waiting for disk space. Thread-safe.</summary>
    internal bool IsEnding => Volatile.Read(ref _isEnding);

    /// <summary>The file for unsynced frames, or null. The caller may use it until the end of its turn. Thread-safe.</summary>
    internal JournalFile? UnsyncedFile => Volatile.Read(ref _unsynced) is { } file && CanGrow(file.SizeBytes) ? file : null;

    /// <summary>Whether the caller may post entries to <see cref="Writer"/> until the end of its turn. Thread-safe.</summary>
    internal bool TakesSyncedEntries => Volatile.Read(ref _synced) is { } file && CanGrow(file.SizeBytes);

    private DirectoryHealth Health => _dependencies.Health;

    private JournalKinds OpenKinds =>
        (_unsynced is null ? JournalKinds.None : JournalKinds.Unsynced) | (_synced is null ? JournalKinds.None : JournalKinds.Synced);

    private bool IsCheckpointDue =>
        Volatile.Read(ref _isDrainRequested) == 1 || _drainCallbacks.Count > 0 || _stopped is not null || SizeBytes >= Settings.FileBytes;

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

    /// <summary>Takes the directory offline after an error of the journal, unless only a resource is exhausted. Thread-safe.</summary>
    internal static void Report(DirectoryHealth health, IOException error)
    {
        if (error is ResourceExhaustedException exhausted)
        {
            health.OnResourceExhausted(exhausted);
        }
        else
        {
            health.Fail(Operation, error);
        }
    }

    /// <summary>
    /// Frees the reserved space during a checkpoint that has found the disk full, and runs <paramref name="released"/> on the journal's
    /// loop. The journal then takes no more entries until a later checkpoint has reserved the space again. Thread-safe.
    /// </summary>
    internal void UseReserve(Action released) =>
        Post(() =>
        {
            if (_files.ReleaseReserve())
            {
                // Shards may already have cached bytes for the next generation.
                RequestDrain();
            }

            released();
        });

    /// <summary>Opens a file for a kind of entries, or keeps one open past the next checkpoint. Thread-safe.</summary>
    internal void Request(JournalKinds kind)
    {
        if ((Volatile.Read(ref _requested) & (int)kind) == 0 && (Interlocked.Or(ref _requested, (int)kind) & (int)kind) == 0)
        {
            Post(Continue);
        }
    }

    /// <summary>Starts a checkpoint if an append has filled the current file. Thread-safe.</summary>
    internal void OnAppended(long sizeBytes, object file)
    {
        if (sizeBytes >= Settings.FileBytes && (file == Volatile.Read(ref _unsynced) || file == Volatile.Read(ref _synced)))
        {
            RequestDrain();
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
    /// Runs <paramref name="drained"/> on the journal's loop once every entry that was written or posted so far is in its segment and
    /// retired from the journal, or the directory has failed. Thread-safe.
    /// </summary>
    internal void AfterDrain(Action drained) =>
        Post(() =>
        {
            _drainCallbacks.Add(drained);
            Continue();
        });

    // A nearly full disk takes no entries, because the cache must still fit in the segments.
    private bool CanGrow(long sizeBytes) => sizeBytes < 2 * Settings.FileBytes && _files.HasSpace;

    private JournalKinds GetAllowed(JournalKinds kinds) => IsEnding || Settings.GetMode() == JournalMode.Off ? JournalKinds.None : kinds;

    private void OnTimer()
    {
        if (OpenKinds != JournalKinds.None || _isCheckpointing)
        {
            Loop.Timers.Set(_timer, Loop.DueIn(Settings.CheckpointMs));
        }

        if (!_isCheckpointing && (JournalKinds)Interlocked.Exchange(ref _requested, 0) is var requested && OpenKinds != JournalKinds.None)
        {
            _ = CheckpointAsync(requested, isUrgent: IsCheckpointDue);
        }
    }

    // Takes the next step that is due. Only one checkpoint runs at a time, and anything that waits for it ends its pauses.
    private void Continue()
    {
        var missing = GetAllowed((JournalKinds)Volatile.Read(ref _requested) & ~OpenKinds);
        if (_isCheckpointing)
        {
            if (missing != JournalKinds.None || IsCheckpointDue)
            {
                _endPause?.Invoke();
            }
        }
        else if (OpenKinds != JournalKinds.None && IsCheckpointDue)
        {
            _ = CheckpointAsync(OpenKinds | missing, isUrgent: true);
        }
        else if (OpenKinds != JournalKinds.None)
        {
            Open(missing);
        }
        else
        {
            ContinueClosed(missing);
        }
    }

    private void ContinueClosed(JournalKinds missing)
    {
        Volatile.Write(ref _isDrainRequested, 0);
        TakeDrainCallbacks().ForEach(drained => drained());
        Open(missing);
        if (OpenKinds == JournalKinds.None)
        {
            _files.ReleaseReserve();
        }

        if (_stopped is { } stopped)
        {
            _stopped = null;
            Loop.Timers.Cancel(_timer);
            OnShards(shard => shard.Abandon(), stopped);
        }
        else if (missing != JournalKinds.None)
        {
            Loop.Timers.Set(_timer, Loop.DueIn(Settings.CheckpointMs));
        }
    }

    private void Open(JournalKinds kinds)
    {
        if (kinds.HasFlag(JournalKinds.Unsynced))
        {
            Interlocked.Exchange(ref _unsynced, _files.TryCreate(_generation));
        }

        if (kinds.HasFlag(JournalKinds.Synced) && _files.TryCreateSynced() is { } file)
        {
            Writer.Switch(file, _generation, static () => { });
            Interlocked.Exchange(ref _synced, file);
        }
    }

    private async Procedure CheckpointAsync(JournalKinds nextKinds, bool isUrgent)
    {
        _isCheckpointing = true;
        Volatile.Write(ref _isDrainRequested, 0);
        var (generation, unsynced, synced, drained) = (_generation++, _unsynced, _synced, TakeDrainCallbacks());
        await SwitchFilesAsync(GetAllowed(nextKinds));
        var segments = await WriteBackAsync(isPaced: synced is not null && !isUrgent);
        if (await TryRetireAsync(unsynced, synced, segments))
        {
            await _steps.FromCallback(done => OnShards(shard => shard.Release(generation), done));
        }

        _isCheckpointing = false;
        drained.ForEach(callback => callback());
        Continue();
    }

    private async Procedure SwitchFilesAsync(JournalKinds kinds)
    {
        Interlocked.Exchange(ref _unsynced, kinds.HasFlag(JournalKinds.Unsynced) ? _files.TryCreate(_generation) : null);
        var next = kinds.HasFlag(JournalKinds.Synced) ? _files.TryCreateSynced() : null;
        if (next is null && Interlocked.Exchange(ref _synced, null) is null)
        {
            return;
        }

        if (next is null)
        {
            // The writer must get the last entries while it still has a file.
            await _steps.FromCallback(done => OnShards(shard => shard.EndTurn(), done));
        }

        await _steps.FromCallback(done => Writer.Switch(next, _generation, done));
        Interlocked.Exchange(ref _synced, next);
    }

    // A shard that runs its task has ended every turn in which it could still see the old files. The pauses spread the disk's work over
    // half an interval, so that the syncs for acknowledgments do not queue behind it.
    private async Procedure<List<IDiskFile>> WriteBackAsync(bool isPaced)
    {
        var segments = new List<IDiskFile>();
        var steps = new List<Procedure>();
        foreach (var shard in _shards.Where(shard => shard.IsInUse).ToList())
        {
            isPaced = isPaced && (steps.Count == 0 || await PauseAsync(Settings.CheckpointMs * 1000 / 2 / ShardSet.Count));
            steps.Add(WriteBackAsync(shard, segments));
        }

        await Procedure.WhenAll(steps);
        return segments;
    }

    private async Procedure WriteBackAsync(ShardJournal shard, List<IDiskFile> segments)
    {
        var files = await _steps.FromCallback<List<IDiskFile>>(done => shard.Loop.Post(new ActionTask(() => shard.WriteBackAll(done))));
        files.ForEach(file => file.StartWriteOut());
        segments.AddRange(files);
    }

    // Returns false if something waits for the checkpoint.
    private Procedure<bool> PauseAsync(long pauseUs) =>
        _steps.FromCallback<bool>(done =>
        {
            var timer = new ActionTimer(() => End(true));
            Loop.Timers.Set(timer, Loop.NowUs + pauseUs);
            _endPause = () =>
            {
                Loop.Timers.Cancel(timer);
                End(false);
            };
            Continue();

            void End(bool hasElapsed)
            {
                _endPause = null;
                done(hasElapsed);
            }
        });

    // The segments with only unsynced entries need no sync, because the page cache is all that their topics promise.
    private async Procedure<bool> TryRetireAsync(JournalFile? unsynced, SyncedJournalFile? synced, List<IDiskFile> segments)
    {
        var isRetired =
            await TryRunAsync(() => _dependencies.Files.Journal.SyncSegments(segments))
            && (unsynced is null || await TryRunAsync(() => _files.Delete(unsynced, unsynced.Path)))
            && (
                synced is null || await TryRunAsync(_synced is null ? () => _files.Delete(synced, synced.Path) : () => _files.Reuse(synced))
            )
            && (_synced is not null || await TryRunAsync(_files.DeleteSpare));
        if (!isRetired)
        {
            Volatile.Write(ref _hasLeftFile, true);
            unsynced?.Dispose();
            synced?.Dispose();
            _files.AbandonSpare();
        }

        return isRetired;
    }

    // Repeats an operation while it lacks a resource. Returns false if the directory has failed.
    private async Procedure<bool> TryRunAsync(Action operation)
    {
        while (Health.Failure is null)
        {
            try
            {
                operation();
                return true;
            }
            catch (ResourceExhaustedException e) when (!IsEnding)
            {
                Health.OnResourceExhausted(e);
                await _steps.DelayAsync(RetryUs);
            }
            catch (IOException e)
            {
                Health.Fail(Operation, e);
            }
        }

        return false;
    }

    private List<Action> TakeDrainCallbacks()
    {
        var callbacks = _drainCallbacks;
        _drainCallbacks = [];
        return callbacks;
    }

    private void OnShards(Action<ShardJournal> action, Action done) =>
        AsyncSteps.RunConcurrently(
            _shards
                .Where(shard => shard.IsInUse)
                .Select<ShardJournal, Action<Action>>(shard =>
                    ended =>
                        shard.Loop.Post(
                            new ActionTask(() =>
                            {
                                action(shard);
                                ended();
                            })
                        )
                ),
            done
        );

    private void Post(Action action) => Loop.Post(new ActionTask(action));
}
