using System.Buffers;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Directories;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Journal;

/// <summary>The result of a journal replay.</summary>
/// <param name="Bytes">The size of the batches that were written to segments.</param>
/// <param name="PartitionCount">The number of partitions that received batches.</param>
/// <param name="Warnings">Messages for the operator about bytes that could not be used.</param>
public sealed record JournalReplayResult(long Bytes, int PartitionCount, IReadOnlyList<string> Warnings)
{
    /// <summary>Whether synced frames were corrupt, so that any partition of the log directory may lack acknowledged records.</summary>
    public bool HasDamage { get; init; }

    /// <summary>Returns a summary for the operator.</summary>
    public override string ToString() =>
        $"replayed {Bytes} bytes of {PartitionCount} partition{(PartitionCount == 1 ? "" : "s")} from the shared journal";
}

/// <summary>What a replay does with the records of a partition whose directory is missing.</summary>
internal enum ReplayMode
{
    /// <summary>The replay fails.</summary>
    Complete,

    /// <summary>The records are deleted with the journal.</summary>
    DiscardMissing,

    /// <summary>The records are omitted, on a disk that discards its changes.</summary>
    DryRun,
}

/// <summary>
/// Copies the entries that a crash left in the shared journal to their segments, and then deletes the journal. It runs before the logs are
/// recovered, and can be repeated after an interruption. Owned by the thread that runs it once; blocks.
/// </summary>
internal sealed class JournalReplay(IDisk disk, string logDirectory, IReadOnlyList<PartitionDirectory> partitions, ReplayMode mode)
{
    private const int MaxPendingBytes = 32 << 20,
        FilesPerSync = 256;
    private readonly Dictionary<(Uuid TopicId, int Partition), PartitionDirectory> _partitions = [];
    private readonly Dictionary<(Uuid TopicId, int Partition, long BaseOffset), Target?> _targets = [];
    private readonly HashSet<(Uuid TopicId, int Partition)> _missing = [];
    private readonly List<string> _warnings = [];
    private long _bytes,
        _lastFrameNumber = -1;
    private int _pendingBytes;
    private bool _hasLostUnsyncedFrames,
        _hasDamage;

    /// <summary>Runs before the journal is deleted, if synced frames were corrupt.</summary>
    internal Action? OnDamage { get; init; }

    private IEnumerable<Target> Targets => _targets.Values.OfType<Target>();

    /// <exception cref="IOException">The disk failed, or the journal cannot be applied. The journal is unchanged.</exception>
    internal JournalReplayResult Run()
    {
        foreach (var partition in partitions.Where(partition => partition.TopicId is not null))
        {
            _partitions[(partition.TopicId!.Value, partition.Partition.Partition)] = partition;
        }

        var directory = Path.Join(logDirectory, JournalFormat.DirectoryName);
        var isJournalFile = disk.List(directory).ToLookup(entry => !entry.IsDirectory && JournalFormat.IsFileName(entry.Name));
        foreach (var foreign in isJournalFile[false])
        {
            var path = Path.Join(directory, foreign.Name);
            _warnings.Add(
                MayHaveRecords(foreign, path)
                    ? throw new CorruptLogException($"{path} may be a renamed journal file; restore its name, or move it elsewhere")
                    : $"{path} is not a journal file, and is ignored; move it elsewhere, so that {directory} can be removed"
            );
        }

        var paths = isJournalFile[true].Select(entry => Path.Join(directory, entry.Name)).OrderBy(GetOrder).ToList();
        paths.ForEach(ReplayFile);
        WritePending();
        ReportMissing(directory);
        FaultPoint.Here("replay.before-sync");
        foreach (var group in Targets.Chunk(FilesPerSync))
        {
            Sync(group);
        }

        if (_hasDamage)
        {
            OnDamage?.Invoke();
        }

        var journal = new JournalDirectory(disk, logDirectory);
        paths.ForEach(journal.Delete);
        if (paths.Count == 0)
        {
            journal.DeleteIfEmpty();
        }

        _warnings.AddRange(
            Targets
                .Where(target => target.DroppedBytes > 0)
                .Select(target =>
                    $"{target.Path} lost its end, which had not been flushed when the host went down; the {target.DroppedBytes} bytes that "
                    + "follow it in the journal were not flushed either, and are dropped"
                )
        );
        return new JournalReplayResult(_bytes, Targets.DistinctBy(target => Path.GetDirectoryName(target.Path)).Count(), _warnings)
        {
            HasDamage = _hasDamage,
        };
    }

    // Only the name identifies a journal file that was compressed.
    private bool MayHaveRecords(DiskEntry entry, string path)
    {
        var hasSuffix = entry.Name.Contains(JournalFormat.Suffix, StringComparison.Ordinal);
        if (hasSuffix || entry.IsDirectory || entry.Length <= JournalFormat.FileHeaderBytes)
        {
            return hasSuffix;
        }

        using var file = disk.Open(path, FileOpen.Read);
        Span<byte> header = stackalloc byte[JournalFormat.FileHeaderBytes];
        return file.Read(header, 0) == header.Length && JournalFormat.ReadVersion(header) is not null;
    }

    // Unsynced files come first, in the order of their names. Synced files are reused, so only their frames show their order.
    private (bool IsSynced, long FirstFrame) GetOrder(string path)
    {
        using var file = disk.Open(path, FileOpen.Read);
        var reader = new JournalReader(file);
        return (reader.IsSynced, reader.IsSynced && !reader.ReadFrame().IsEmpty ? reader.FrameNumber : -1);
    }

    private void ReplayFile(string path)
    {
        using var file = disk.Open(path, FileOpen.Read);
        var reader = new JournalReader(file);
        var hasLostFrames = false;
        for (var frame = reader.ReadFrame(); !frame.IsEmpty; frame = reader.ReadFrame())
        {
            // A synced frame is written only when all earlier ones are durable, also those of the previous file.
            hasLostFrames |= reader.Skipped.Count > 0 || (_lastFrameNumber >= 0 && reader.FrameNumber > _lastFrameNumber + 1);
            _lastFrameNumber = reader.FrameNumber;
            (reader.IsSynced ? ref _hasDamage : ref _hasLostUnsyncedFrames) |= hasLostFrames;
            while (!frame.IsEmpty)
            {
                var entry = frame.Length > JournalEntry.HeaderBytes ? JournalEntry.Read(frame) : default;
                if (
                    entry.Length <= 0
                    || entry.Length > frame.Length - JournalEntry.HeaderBytes
                    || entry.BaseOffset < 0
                    || entry.Position < 0
                    || entry.Position > int.MaxValue - entry.Length
                )
                {
                    throw new CorruptLogException($"{path} has an invalid entry. Move the file elsewhere to continue without its records");
                }

                Apply(entry, frame.Slice(JournalEntry.HeaderBytes, entry.Length), reader.IsSynced ? _hasDamage : _hasLostUnsyncedFrames);
                frame = frame[(JournalEntry.HeaderBytes + entry.Length)..];
            }
        }

        if (reader.IsSynced)
        {
            ReportInvalidFrames(file, reader, hasLostFrames);
            return;
        }

        _hasLostUnsyncedFrames |= reader.FindInvalidEnd() is not null;
        if (hasLostFrames)
        {
            var bytes = reader.Skipped.Sum(range => range.End - range.Start);
            _warnings.Add($"{path} has {bytes} bytes of incomplete or corrupt writes; the records around them are kept");
        }
    }

    private void ReportInvalidFrames(IDiskFile file, JournalReader reader, bool hasLostFrames)
    {
        if (hasLostFrames)
        {
            _warnings.Add(
                $"{file.Path} follows or has corrupt writes that had been synced, so acknowledged records may be missing. A replicated "
                    + "partition fetches them again"
                    + (
                        reader.Skipped.Count == 0 || mode == ReplayMode.DryRun
                            ? ""
                            : $". {InvalidFrames.KeepCorrupt(disk, file, reader.Skipped)}"
                    )
            );
        }

        if (reader.FindInvalidEnd() is { } torn)
        {
            _warnings.Add(
                $"{file.Path} ends with an invalid write, which is dropped. If a power failure has interrupted it, it was not acknowledged"
                    + (mode == ReplayMode.DryRun ? "" : $". {InvalidFrames.KeepTorn(disk, file, torn)}")
            );
        }
    }

    private void Apply(in JournalEntry entry, ReadOnlySpan<byte> bytes, bool followsLostFrames)
    {
        if (FindTarget(entry) is not { } target)
        {
            return;
        }

        // If the journal is intact so far, a gap means that a power failure lost unflushed bytes of the segment. Nothing after them was
        // acknowledged as durable, so the log ends there. After a lost frame, the entry is kept, and log recovery reports the hole.
        if (entry.Position > target.Length && (!followsLostFrames || target.DroppedBytes > 0))
        {
            target.DroppedBytes += bytes.Length;
            return;
        }

        if (target.Pending is not null && entry.Position != target.PendingPosition + target.Pending.WrittenCount)
        {
            Write(target);
        }

        target.PendingPosition = target.Pending is null ? entry.Position : target.PendingPosition;
        (target.Pending ??= new ArrayBufferWriter<byte>()).Write(bytes);
        target.Length = Math.Max(target.Length, entry.Position + bytes.Length);
        _bytes += bytes.Length;
        if ((_pendingBytes += bytes.Length) > MaxPendingBytes)
        {
            WritePending();
        }
    }

    // No record of a segment counts as durable before the segment's name is. So a missing segment was either deleted by retention, or lost
    // in a power failure before anything in it was synced.
    private Target? FindTarget(in JournalEntry entry)
    {
        if (_targets.TryGetValue((entry.TopicId, entry.Partition, entry.BaseOffset), out var target))
        {
            return target;
        }

        if (!_partitions.TryGetValue((entry.TopicId, entry.Partition), out var partition))
        {
            _missing.Add((entry.TopicId, entry.Partition));
        }
        else if (SegmentNames.GetPath(partition.Path, entry.BaseOffset, SegmentNames.Data) is var path && disk.FileExists(path))
        {
            using var file = disk.Open(path, FileOpen.Read);
            target = new Target(path) { Length = file.Length };
        }

        return _targets[(entry.TopicId, entry.Partition, entry.BaseOffset)] = target;
    }

    private void WritePending()
    {
        foreach (var target in Targets.Where(target => target.Pending is not null))
        {
            Write(target);
        }

        _pendingBytes = 0;
    }

    private void Write(Target target)
    {
        FaultPoint.Here("replay.before-write");
        using var file = disk.Open(target.Path, FileOpen.ReadWrite);
        file.Write(target.Pending!.WrittenSpan, target.PendingPosition);
        target.Pending = null;
    }

    private void Sync(Target[] targets)
    {
        var files = new List<IDiskFile>();
        try
        {
            Array.ForEach(targets, target => files.Add(disk.OpenCached(target.Path, FileOpen.ReadWrite)));
            disk.SyncAll(files, []);
        }
        finally
        {
            files.ForEach(file => file.Dispose());
        }
    }

    // The broker never removes a partition directory while the journal has entries for it.
    private void ReportMissing(string directory)
    {
        if (_missing.Count == 0)
        {
            return;
        }

        var names =
            string.Join(", ", _missing.Take(5).Select(missing => $"partition {missing.Partition} of topic ID {missing.TopicId}"))
            + (_missing.Count > 5 ? $" and {_missing.Count - 5} more" : "");
        _warnings.Add(
            mode == ReplayMode.DiscardMissing ? $"discarded the journal's records for {names}"
            : mode == ReplayMode.DryRun ? $"the journal also has records for {names}, but the partition directory is missing or unreadable"
            : throw new CorruptLogException(
                $"{directory} has records for {names}, but the partition directory is missing or unreadable. Restore the directory, or "
                    + $"discard those records with 'barnabas log replay --discard-missing {logDirectory}'"
                    + (partitions.FirstOrDefault(partition => partition.Error is not null) is { } unusable ? $". {unusable.Error}" : "")
            )
        );
    }

    /// <summary>A segment that receives entries. Adjacent entries are collected for one write. Owned by the replay.</summary>
    private sealed class Target(string path)
    {
        public string Path => path;

        /// <summary>The length of the file, including the pending bytes.</summary>
        public long Length { get; set; }

        public ArrayBufferWriter<byte>? Pending { get; set; }

        public int PendingPosition { get; set; }

        public long DroppedBytes { get; set; }
    }
}
