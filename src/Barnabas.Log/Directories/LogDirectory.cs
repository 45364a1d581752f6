using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Journal;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Directories;

/// <summary>A partition directory found at startup.</summary>
/// <param name="Partition">The partition, parsed from the directory name.</param>
/// <param name="TopicId">The topic ID in <c>partition.metadata</c>, or null if the file is missing and the topic is therefore
/// unknown.</param>
/// <param name="Path">The full path.</param>
/// <param name="Error">A message for the operator that explains why the directory cannot be opened and what to do, or null if it is
/// usable.</param>
public sealed record PartitionDirectory(TopicPartition Partition, Uuid? TopicId, string Path, string? Error = null)
{
    /// <summary>Returns the message for a directory that the broker's user cannot read or write.</summary>
    public static string FormatAccessError(string path, DiskAccessException exception) =>
        $"{path} is not accessible ({exception.Message}). It is unchanged; give the broker's user read and write access to it and "
        + "its contents, then restart the broker";
}

/// <summary>The state of a log directory path.</summary>
public enum DirectoryKind
{
    /// <summary>The directory is missing or empty, and must be formatted.</summary>
    Empty,

    /// <summary>The directory contains <c>meta.properties</c>.</summary>
    Kafka,
}

/// <summary>
/// One entry of <c>log.dirs</c>: its lock, identity, checkpoints and partitions. Owned by the code that starts and stops the broker. Logs
/// may be opened concurrently on background threads, but writes of the same checkpoint must not overlap. Every method blocks and may throw
/// <see cref="IOException"/>, after which the directory is offline.
/// </summary>
public sealed class LogDirectory : IDisposable
{
    /// <summary>The subdirectory that marks the use of tiered storage. A release that does not know it fails to start.</summary>
    public const string TieringName = ".tiered-storage";

    private const string MetadataTopic = "__cluster_metadata";
    private readonly IDisk _disk;
    private readonly DirectoryLock _lock;
    private readonly bool _isIdNew;
    private readonly IReadOnlyList<PartitionDirectory> _strays;
    private bool _arePartitionsSynced;

    private LogDirectory(IDisk disk, string path, DirectoryLock directoryLock, Uuid newDirectoryId, Action<int, Action<int>>? forEach)
    {
        _disk = disk;
        _lock = directoryLock;
        Path = path;
        Journal = new JournalDirectory(disk, path);
        JournalReserve = new JournalReserve(disk, path);
        MoveMarker = new MoveMarker(disk);
        SyncedLogs = new SyncedLogsFile(disk, path);
        Meta = MetaProperties.Read(disk, path)
            ?? throw new LogDirectoryException($"{path} has no {MetaProperties.FileName}: format it first");
        _isIdNew = Meta.DirectoryId is null;
        Meta = Meta with { DirectoryId = Meta.DirectoryId ?? newDirectoryId };
        RecoveryPoints = new DirectoryCheckpoint(disk, GetPath(OffsetCheckpoint.RecoveryPoints));
        LogStarts = new DirectoryCheckpoint(disk, GetPath(OffsetCheckpoint.LogStarts));
        HighWatermarks = new DirectoryCheckpoint(disk, GetPath(OffsetCheckpoint.HighWatermarks));
        CleanerOffsets = new DirectoryCheckpoint(disk, GetPath(OffsetCheckpoint.CleanerOffsets));
        DurableEnds = new DirectoryCheckpoint(disk, GetPath(OffsetCheckpoint.DurableEnds));
        var found = DirectoryListing.Read(disk, path, forEach);
        Partitions = found.Partitions;
        Futures = found.Futures;
        PendingDeletions = found.PendingDeletions;
        _strays = found.Strays;
        Tails = new TailDirectories(disk, path, _strays);
        IgnoresCase = disk.FileExists(GetPath(MetaProperties.FileName.ToUpperInvariant()));
        var cleanEpoch = CleanShutdownFile.Read(disk, path);
        WasClean = cleanEpoch is not null;
        PreviousBrokerEpoch = cleanEpoch ?? -1;
    }

    public string Path { get; }

    /// <summary>Returns the free and total bytes of the directory's file system. Blocks. Thread-safe.</summary>
    public (long FreeBytes, long TotalBytes) GetSpace() => _disk.GetSpace(Path);

    /// <summary>The contents of <c>meta.properties</c>. The directory ID is always set.</summary>
    public MetaProperties Meta { get; }

    /// <summary>The ID that identifies this directory in the cluster metadata.</summary>
    public Uuid Id => Meta.DirectoryId!.Value;

    /// <summary>Whether names that differ only in letter case refer to the same file, as by default on Windows and macOS.</summary>
    public bool IgnoresCase { get; }

    /// <summary>Whether the previous shutdown was clean.</summary>
    public bool WasClean { get; }

    /// <summary>The broker epoch at the last clean shutdown, or -1.</summary>
    public long PreviousBrokerEpoch { get; }

    /// <summary>The recovery points. The file must include every log in the directory.</summary>
    public DirectoryCheckpoint RecoveryPoints { get; }

    /// <summary>The log start offsets, only of logs that start after the base offset of their first segment.</summary>
    public DirectoryCheckpoint LogStarts { get; }

    /// <summary>The high watermarks of every log except the metadata log.</summary>
    public DirectoryCheckpoint HighWatermarks { get; }

    /// <summary>The cleaner offsets, only of logs that have been compacted.</summary>
    public DirectoryCheckpoint CleanerOffsets { get; }

    /// <summary>The durable end offsets, only of logs that sync their records. Apache Kafka and earlier releases ignore the file.</summary>
    public DirectoryCheckpoint DurableEnds { get; }

    /// <summary>The checkpoints that were ignored at startup, because their files are malformed.</summary>
    public IEnumerable<DirectoryCheckpoint> MalformedCheckpoints =>
        new[] { RecoveryPoints, HighWatermarks, CleanerOffsets, DurableEnds }.Where(checkpoint => checkpoint.Error is not null);

    /// <summary>The partition directories found at startup.</summary>
    public IReadOnlyList<PartitionDirectory> Partitions { get; }

    /// <summary>The future replicas: partitions that were being moved into this directory when the broker last stopped.</summary>
    public IReadOnlyList<PartitionDirectory> Futures { get; }

    /// <summary>Returns whether <see cref="Futures"/> has a log of the partition, whose topic name may be shortened.</summary>
    public bool HadFuture(TopicPartition partition, Uuid topicId) =>
        Futures.Any(future => future.Partition.Partition == partition.Partition && future.TopicId == topicId);

    /// <summary>Returns the unique part for <see cref="SetAside"/> that records that the checkpoints still name the log.</summary>
    public static Uuid MarkCheckpointed(Uuid unique) => unique with { High = 0 };

    /// <summary>Returns whether the partition's checkpoint entries at startup may belong to a deleted log of that name.</summary>
    public bool HadCheckpointedDeletion(TopicPartition partition) =>
        PendingDeletions.Any(path => path.StartsWith(GetPath($"{partition}.{0:x16}"), StringComparison.Ordinal));

    /// <summary>
    /// Returns whether the partition had remains here at startup that cannot be restored as its log: the future log or the marked stray of
    /// a move, or several strays, of which any may be the latest. May block.
    /// </summary>
    public bool HadUnusableRemains(TopicPartition partition, Uuid topicId)
    {
        try
        {
            return HadFuture(partition, topicId)
                || FindStrays(partition, topicId).Where((path, index) => index > 0 || MoveMarker.Exists(path)).Any();
        }
        catch (IOException)
        {
            // Restoring the stray reports the error.
            return false;
        }
    }

    /// <summary>The paths of directories that are marked as deleted. Pass them to <see cref="Remove"/> in the background.</summary>
    public IReadOnlyList<string> PendingDeletions { get; }

    /// <summary>
    /// Classifies a path. Throws <see cref="LogDirectoryException"/> if it is neither empty nor a Kafka data directory.
    /// <paramref name="isUnfinished"/> identifies the leftovers of an interrupted format, which are ignored.
    /// </summary>
    public static DirectoryKind Inspect(IDisk disk, string path, Predicate<DiskEntry>? isUnfinished = null)
    {
        if (disk.FileExists(path))
        {
            throw new LogDirectoryException($"{path} is a file; specify a directory");
        }

        if (!disk.DirectoryExists(path))
        {
            return DirectoryKind.Empty;
        }

        if (RestoreMarker.Describe(disk, path) is { } problem)
        {
            throw new LogDirectoryException(problem);
        }

        string? unexpected = null;
        foreach (var entry in disk.List(path))
        {
            if (entry.Name == MetaProperties.FileName)
            {
                return DirectoryKind.Kafka;
            }

            var isExpected =
                entry.Name is DirectoryLock.FileName or "lost+found" or MetaProperties.FileName + ".tmp"
                || isUnfinished?.Invoke(entry) == true;
            unexpected ??= isExpected ? null : entry.Name;
        }

        return unexpected is null
            ? DirectoryKind.Empty
            : throw new LogDirectoryException(
                $"{path} is neither empty nor a Kafka data directory: it contains '{unexpected}' but no {MetaProperties.FileName}; "
                    + $"choose another directory, or restore {MetaProperties.FileName} if this one holds a broker's data"
            );
    }

    /// <summary>Returns whether a node has run in the directory. Formatting alone leaves no lock file.</summary>
    public static bool WasUsed(IDisk disk, string path) => disk.FileExists(System.IO.Path.Join(path, DirectoryLock.FileName));

    /// <summary>Formats an empty directory as a log directory.</summary>
    public static void Format(IDisk disk, string path, MetaProperties meta)
    {
        disk.CreateDirectory(path);
        ParentDirectories.Sync(disk, path);
        meta.Write(disk, path);
    }

    /// <summary>
    /// Locks and reads a formatted directory without changing it. Throws <see cref="LogDirectoryException"/> if it is already locked.
    /// <paramref name="newDirectoryId"/> is used if the directory has no ID yet. <paramref name="forEach"/> runs an action for each index
    /// below a count concurrently, and waits for them; with it, many topic IDs are read concurrently.
    /// </summary>
    public static LogDirectory Open(IDisk disk, string path, Uuid newDirectoryId, Action<int, Action<int>>? forEach = null)
    {
        var directoryLock = DirectoryLock.TryAcquire(disk, path)
            ?? throw new LogDirectoryException($"{path} is in use by another broker; stop that broker, or choose another directory");
        LogDirectory? opened = null;
        try
        {
            opened = new LogDirectory(disk, path, directoryLock, newDirectoryId, forEach);
            return opened;
        }
        finally
        {
            if (opened is null)
            {
                directoryLock.Dispose();
            }
        }
    }

    /// <summary>
    /// Commits to using the directory: keeps its lock file and writes a newly assigned ID. If startup fails before this call, the directory
    /// is unchanged.
    /// </summary>
    public void Accept()
    {
        _lock.Keep();
        if (_isIdNew)
        {
            Meta.Write(_disk, Path);
        }
    }

    /// <summary>Deletes the clean shutdown marker before logs are opened. If startup fails before this call, the marker remains.</summary>
    public void ClearCleanShutdown()
    {
        _lock.Keep();
        if (WasClean)
        {
            CleanShutdownFile.Remove(_disk, Path);
        }
    }

    /// <summary>
    /// After a crash, makes the entries of this directory durable, which include the checkpoints that were read. The files of many
    /// partitions share one sync here, and otherwise each log syncs its own. Call it before the journal is replayed or a log is opened.
    /// </summary>
    public void SyncAfterCrash()
    {
        if (!WasClean)
        {
            _arePartitionsSynced = _disk.TrySyncTogether([.. Partitions.Select(partition => partition.Path)]);
            _disk.SyncDirectory(Path);
        }
    }

    /// <summary>Whether a crash has left a shared journal. Blocks.</summary>
    public bool HasJournal => _disk.DirectoryExists(GetPath(JournalFormat.DirectoryName));

    /// <summary>
    /// Moves the records of the shared journal to their segments and deletes it, or returns null if there is none. Call it before any log
    /// is opened. Records for a missing partition directory cause an <see cref="IOException"/>, unless <paramref name="discardsMissing"/>.
    /// </summary>
    public JournalReplayResult? ReplayJournal(bool discardsMissing = false)
    {
        JournalReserve.Release();
        var mode = discardsMissing ? ReplayMode.DiscardMissing : ReplayMode.Complete;
        return HasJournal ? new JournalReplay(_disk, Path, Partitions, mode) { OnDamage = ForgetDurability }.Run() : null;
    }

    /// <summary>
    /// Replays the journal of a directory that is not open, on a disk that discards its changes. It needs no valid
    /// <c>meta.properties</c> or checkpoints, and only warns about missing partition directories.
    /// </summary>
    public static JournalReplayResult ReplayJournal(IDisk dryRunDisk, string path) =>
        new JournalReplay(dryRunDisk, path, DirectoryListing.Read(dryRunDisk, path, null).Partitions, ReplayMode.DryRun).Run();

    /// <summary>The disk space that is set aside for the shared journal's cached bytes.</summary>
    public JournalReserve JournalReserve { get; }

    /// <summary>Marks the logs in this directory that a move may have outdated.</summary>
    public MoveMarker MoveMarker { get; }

    /// <summary>Lists the logs in this directory whose replicas have confirmed only synced records.</summary>
    public SyncedLogsFile SyncedLogs { get; }

    /// <summary>The directories that keep the committed records which followers have truncated.</summary>
    public TailDirectories Tails { get; }

    /// <summary>Creates and deletes the files of the shared journal.</summary>
    public JournalDirectory Journal { get; }

    /// <summary>
    /// Opens a log found at startup, and recovers it unless the shutdown was clean. The metadata log is always recovered from its recovery
    /// point. For <paramref name="canRefetch"/>, see <see cref="LogOpenRequest.TruncatesAtHole"/>.
    /// </summary>
    public OpenedLog OpenLog(
        PartitionDirectory found,
        LogConfig config,
        long nowMs,
        bool canRefetch = false,
        bool isReplicated = false,
        Action? beforeRepair = null
    ) =>
        OpenLog(
            found.Partition,
            found.Path,
            config,
            nowMs,
            WasClean && found.Partition.Topic != MetadataTopic,
            canRefetch,
            isReplicated,
            _arePartitionsSynced,
            beforeRepair
        );

    /// <summary>Returns the topic ID in a partition's directory, or null if there is none.</summary>
    public Uuid? ReadTopicId(TopicPartition partition) => PartitionMetadataFile.Read(_disk, GetPath(partition.ToString()), out _);

    /// <summary>Returns how many bytes the recovery of a log has to scan after a crash.</summary>
    public long GetUnflushedBytes(PartitionDirectory found)
    {
        var recoveryPoint = RecoveryPoints.FindLoaded(found.Partition) ?? 0;
        var bytes = 0L;
        foreach (var entry in _disk.List(found.Path))
        {
            if (SegmentNames.TryParse(entry.Name, SegmentNames.Data, out var baseOffset))
            {
                bytes = entry.Length + (baseOffset > recoveryPoint ? bytes : 0);
            }
        }

        return bytes;
    }

    /// <summary>Creates the directory of a new partition, with its topic ID and an empty log.</summary>
    public OpenedLog CreateLog(TopicPartition partition, Uuid topicId, LogConfig config, long nowMs) =>
        CreateLogs([new NewLog(partition, topicId, config)], nowMs)[0];

    /// <summary>Like <see cref="CreateLog"/>, for many partitions that share their syncs. Returns all logs in order, or throws.</summary>
    public IReadOnlyList<OpenedLog> CreateLogs(IReadOnlyList<NewLog> logs, long nowMs) =>
        LogCreation.Run(_disk, Path, [.. logs.Select(log => (log.Partition.ToString(), log))], startOffset: 0, nowMs);

    /// <summary>
    /// Creates the <c>-future</c> directory for a partition that moves here, with an empty log that starts at
    /// <paramref name="startOffset"/>.
    /// </summary>
    public OpenedLog CreateFuture(TopicPartition partition, Uuid topicId, Uuid unique, LogConfig config, long startOffset, long nowMs)
    {
        // Even an outdated copy of this partition is rejected: once the metadata names this directory, a startup would prefer that copy.
        VerifyUnused(partition);
        var name = DirectoryListing.CreateUniqueName(partition, unique, DirectoryListing.FutureSuffix);
        return LogCreation.Run(_disk, Path, [(name, new NewLog(partition, topicId, config))], startOffset, nowMs)[0];
    }

    /// <summary>
    /// Opens a future log found at startup. The previous shutdown must have been clean, because a future log is fully synced only when it
    /// is closed. The partition's checkpoint entries do not describe the future log, and are ignored.
    /// </summary>
    public OpenedLog OpenFuture(PartitionDirectory found, LogConfig config, long nowMs)
    {
        Check.That(WasClean);
        return PartitionLog.Open(
            new LogOpenRequest
            {
                Disk = _disk,
                DirectoryPath = found.Path,
                Partition = found.Partition,
                Config = config,
                NowMs = nowMs,
                IsClean = true,
            }
        );
    }

    /// <summary>
    /// Makes a complete future log the partition's current log: renames its directory, and reopens it as after a clean shutdown.
    /// </summary>
    /// <param name="copy">The closed future log.</param>
    /// <param name="firstDirtyOffset">The offset below which the log is compacted, or -1 if unknown.</param>
    /// <param name="nowMs">The current wall-clock time.</param>
    /// <param name="renamed">Receives the new path, which the directory keeps even if a later step throws.</param>
    public OpenedLog Promote(PartitionLog copy, long firstDirtyOffset, long nowMs, Action<string>? renamed = null)
    {
        var path = GetPath(copy.Partition.ToString());
        VerifyUnused(copy.Partition);
        FaultPoint.Here("promote.before-rename");
        _disk.Rename(copy.DirectoryPath, path);
        renamed?.Invoke(path);
        FaultPoint.Here("promote.before-directory-sync");
        _disk.SyncDirectory(Path);
        FaultPoint.Here("promote.before-open");
        return PartitionLog.Open(
            new LogOpenRequest
            {
                Disk = _disk,
                DirectoryPath = path,
                Partition = copy.Partition,
                Config = copy.Config,
                NowMs = nowMs,
                IsClean = true,
                RecoveryPoint = copy.LogEndOffset,
                LogStartOffset = copy.View.LogStartOffset,
                HighWatermark = copy.View.HighWatermark,
                FirstDirtyOffset = firstDirtyOffset,
            }
        );
    }

    /// <summary>
    /// Removes the checkpoint entries of partitions that are not in <paramref name="partitions"/>, so that a new log with the same name
    /// does not inherit their offsets. Call it before writing any other checkpoint. Blocks.
    /// </summary>
    public void PruneCheckpoints(IReadOnlySet<TopicPartition> partitions)
    {
        foreach (var checkpoint in (DirectoryCheckpoint[])[RecoveryPoints, LogStarts, HighWatermarks, CleanerOffsets, DurableEnds])
        {
            checkpoint.Prune(partitions);
        }
    }

    /// <summary>
    /// Renames a partition's directory to end in <c>-delete</c>. Returns the new path, to be passed to <see cref="Remove"/> after
    /// <c>file.delete.delay.ms</c>. The log must be abandoned first.
    /// </summary>
    public string MarkDeleted(TopicPartition partition, Uuid unique) => MarkDeleted(GetPath(partition.ToString()), partition, unique);

    /// <summary>Marks the directory at the given path as deleted, such as the future log of a canceled move.</summary>
    public string MarkDeleted(string path, TopicPartition partition, Uuid unique)
    {
        var renamed = SetAside(path, partition, unique, isDeleted: true);
        SyncRenames();
        return renamed;
    }

    /// <summary>
    /// Renames a directory to end in <c>-delete</c>, or in <c>-stray</c> if its data must be kept, and returns the new path. Call
    /// <see cref="SyncRenames"/> before the directory is removed or its name is reused.
    /// </summary>
    public string SetAside(string path, TopicPartition partition, Uuid unique, bool isDeleted)
    {
        var suffix = isDeleted ? DirectoryListing.DeletedSuffix : DirectoryListing.StraySuffix;
        var renamed = GetPath(DirectoryListing.CreateUniqueName(partition, unique, suffix));
        FaultPoint.Here("aside.before-rename");
        try
        {
            _disk.Rename(path, renamed);
        }
        catch (CrossDeviceException) when (isDeleted)
        {
            // Moving the files one by one would copy them, only for them to be deleted later. Active readers keep their open files.
            _disk.DeleteDirectory(path);
        }
        catch (CrossDeviceException)
        {
            MoveFiles(path, renamed);
        }

        return renamed;
    }

    /// <summary>Makes all earlier renames in this directory durable, such as those of <see cref="SetAside"/>.</summary>
    public void SyncRenames()
    {
        FaultPoint.Here("aside.before-directory-sync");
        _disk.SyncDirectory(Path);
    }

    /// <summary>
    /// Restores a stray directory of an earlier run, and opens the log with recovery. Returns null unless exactly one stray
    /// directory has this partition and topic ID.
    /// </summary>
    public OpenedLog? RestoreStray(TopicPartition partition, Uuid topicId, LogConfig config, long nowMs)
    {
        var name = partition.ToString();
        if (FindStrays(partition, topicId).ToList() is not [var match])
        {
            return null;
        }

        VerifyUnused(partition);
        _disk.Rename(match, GetPath(name));
        _disk.SyncDirectory(Path);
        return OpenLog(partition, GetPath(name), config, nowMs, isClean: false);
    }

    /// <summary>Deletes a directory returned by <see cref="MarkDeleted"/> or listed in <see cref="PendingDeletions"/>.</summary>
    public void Remove(string path)
    {
        FaultPoint.Here("aside.before-remove");
        _disk.DeleteDirectory(path);
    }

    /// <summary>
    /// Writes the clean shutdown marker and releases the lock. Call it after all logs are closed and the checkpoints are written.
    /// </summary>
    public void CloseClean(long brokerEpoch)
    {
        FaultPoint.Here("stop.before-flag");
        CleanShutdownFile.Write(_disk, Path, brokerEpoch);
        FaultPoint.Here("stop.before-unlock");
        Dispose();
    }

    /// <summary>Releases the lock without writing the clean shutdown marker, so the next startup runs recovery.</summary>
    public void Dispose() => _lock.Dispose();

    // Any log may lack acknowledged records, and may have later ones after the hole. Nothing shows that once the journal is gone.
    private void ForgetDurability()
    {
        SyncedLogs.Delete();
        DurableEnds.Prune(new HashSet<TopicPartition>());
    }

    // A long topic name is shortened.
    private IEnumerable<string> FindStrays(TopicPartition partition, Uuid topicId) =>
        from stray in _strays
        where
            stray.Partition.Partition == partition.Partition && partition.Topic.StartsWith(stray.Partition.Topic, StringComparison.Ordinal)
        where PartitionMetadataFile.Read(_disk, stray.Path, out _) == topicId
        select stray.Path;

    private OpenedLog OpenLog(
        TopicPartition partition,
        string path,
        LogConfig config,
        long nowMs,
        bool isClean,
        bool canRefetch = false,
        bool isReplicated = false,
        bool isSynced = false,
        Action? beforeRepair = null
    ) =>
        PartitionLog.Open(
            new LogOpenRequest
            {
                Disk = _disk,
                DirectoryPath = path,
                Partition = partition,
                Config = config,
                NowMs = nowMs,
                IsClean = isClean,
                IsSynced = isSynced,
                RemovesHoles = partition.Topic != MetadataTopic,
                TruncatesAtHole = canRefetch,
                IsReplicated = isReplicated,
                BeforeRepair = beforeRepair,
                RecoveryPoint = RecoveryPoints.FindLoaded(partition) ?? 0,
                DurableEndOffset = FindDurableEnd(partition, config),
                LogStartOffset = LogStarts.FindLoaded(partition) ?? 0,
                HighWatermark = HighWatermarks.FindLoaded(partition) ?? 0,
                FirstDirtyOffset = CleanerOffsets.FindLoaded(partition) ?? -1,
            }
        );

    // A log that was created or moved here since the last checkpoint has no entry. Without any entries, the directory may come from a
    // program that has acknowledged records after a hole.
    private long? FindDurableEnd(TopicPartition partition, LogConfig config) =>
        DurableEnds.FindLoaded(partition) ?? (config.SyncsRecords && DurableEnds.HadEntries && partition.Topic != MetadataTopic ? 0 : null);

    // A directory from a container image layer cannot be renamed as a whole. partition.metadata, which identifies the topic, is moved last.
    private void MoveFiles(string from, string to)
    {
        _disk.CreateDirectory(to);
        foreach (var entry in _disk.List(from).OrderBy(entry => entry.Name == SegmentNames.PartitionMetadata))
        {
            _disk.Rename(System.IO.Path.Join(from, entry.Name), System.IO.Path.Join(to, entry.Name));
        }

        _disk.SyncDirectory(to);
        _disk.DeleteDirectory(from);
    }

    private void VerifyUnused(TopicPartition partition) =>
        new PartitionNameCheck(_disk, Path).Verify(partition.ToString(), partition, topicId: null);

    private string GetPath(string name) => System.IO.Path.Join(Path, name);
}
