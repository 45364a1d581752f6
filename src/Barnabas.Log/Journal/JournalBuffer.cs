using Barnabas.Base;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Journal;

/// <summary>A range of a segment that is held in a <see cref="JournalBuffer"/>.</summary>
/// <param name="Position">The position in the segment.</param>
/// <param name="Offset">The position in the buffer.</param>
/// <param name="Length">The size in bytes.</param>
/// <param name="Previous">The index of the segment's previous extent, which is lower than that of this extent, or -1.</param>
internal readonly record struct Extent(int Position, int Offset, int Length, int Previous);

/// <summary>
/// One shard's memory for the shared journal. The shard builds each entry here, and the entry then stays as the cache of its segment.
/// Owned by the shard's loop; other threads read it through a <see cref="JournaledFile"/>.
/// </summary>
/// <param name="capacityBytes">The size of the buffer, up to <see cref="JournalFormat.MaxFrameBytes"/>.</param>
public sealed class JournalBuffer(int capacityBytes)
{
    // A batch has a 61-byte header.
    private const int MinEntryBytes = JournalEntry.HeaderBytes + 61;

    // Enough for a large write. The limit also bounds the extents that a reader visits.
    private const int MaxCachedBytesPerFile = 64 << 10;
    private const int MinWriteOutBytes = 64 << 10;

    private readonly List<(PartitionLog Log, Extent Extent)> _frame = [];
    private readonly Queue<JournaledFile> _pending = [];
    private readonly List<JournaledFile> _files = [];
    private readonly List<JournaledFile> _largeFiles = [];
    private BytePiece[] _pieces = [];
    private int _extentCount,
        _frameStart,
        _end,
        _entryCount,
        _writeBackCount;

    /// <summary>Whether any segment has entries in the journal.</summary>
    public bool HasFiles => _files.Count > 0;

    /// <summary>The size of the largest entry that fits in an empty buffer.</summary>
    public int MaxEntryBytes => capacityBytes - JournalFormat.FrameOverheadBytes - JournalEntry.HeaderBytes;

    internal byte[] Bytes { get; } = GC.AllocateUninitializedArray<byte>(capacityBytes, pinned: true);

    internal Extent[] Extents { get; } = GC.AllocateUninitializedArray<Extent>(capacityBytes / MinEntryBytes);

    /// <summary>The number of files that have cached bytes.</summary>
    public int CachedFileCount { get; internal set; }

    /// <summary>The number of files whose cached bytes have reached the size of a large write since <see cref="WriteBack"/>.</summary>
    public int LargeFileCount => _largeFiles.Count;

    /// <summary>
    /// Copies a log's staged batches into the current frame, without changing the log. Returns false if they do not fit.
    /// <see cref="PartitionLog.JournalableBytes"/> must be positive.
    /// </summary>
    public bool TryAdd(PartitionLog log, Uuid topicId)
    {
        if (_frame.Count == 0)
        {
            (_frameStart, _extentCount) = CachedFileCount == 0 ? (0, 0) : (_frameStart, _extentCount);
            _end = _frameStart + JournalFormat.FrameHeaderBytes;
        }

        var writer = log.Writer;
        var offset = _end + JournalEntry.HeaderBytes;
        var length = log.JournalableBytes;
        if (length >= capacityBytes - offset)
        {
            return false;
        }

        var segment = writer.Active;
        new JournalEntry(topicId, log.Partition.Partition, segment.BaseOffset, segment.SizeBytes, length).Write(Bytes.AsSpan(_end));
        writer.CopyStaged(Bytes.AsSpan(offset, length));
        _frame.Add((log, new Extent(segment.SizeBytes, offset, length, -1)));
        _end = offset + length;
        return true;
    }

    /// <summary>
    /// Appends the current frame to the journal, after which its batches count as written. Returns the frame's size, or 0 if it is empty.
    /// After an <see cref="IOException"/>, the frame is dropped and the batches are still staged.
    /// </summary>
    public int WriteFrame(JournalFile journal)
    {
        if (_frame.Count == 0)
        {
            return 0;
        }

        try
        {
            var frame = Bytes.AsSpan(_frameStart..(_end + 1));
            journal.Append(frame);
            foreach (var (log, extent) in _frame)
            {
                Cache(log, extent, isSynced: false).OnEntryWritten(journal.Generation);
            }

            _frameStart += frame.Length;
            _entryCount += _frame.Count;
            return frame.Length;
        }
        finally
        {
            _frame.Clear();
        }
    }

    /// <summary>
    /// Takes the only entry of the current frame for a <see cref="SyncedJournalFile"/>, after which its batches count as written. The bytes
    /// are valid until the next <see cref="TryAdd"/>. <see cref="OnEntryWritten"/> must follow for each entry, in the same order.
    /// </summary>
    public ReadOnlySpan<byte> TakeEntry()
    {
        Check.That(_frame.Count == 1);
        var (log, extent) = _frame[0];
        _frame.Clear();
        _pending.Enqueue(Cache(log, extent, isSynced: true));
        _frameStart = _end;
        return Bytes.AsSpan((extent.Offset - JournalEntry.HeaderBytes).._end);
    }

    /// <summary>Records the generation of the file that has, or may have, the oldest entry from <see cref="TakeEntry"/>.</summary>
    public void OnEntryWritten(long generation) => _pending.Dequeue().OnEntryWritten(generation);

    /// <summary>
    /// Moves cached bytes to their segments: all of them, or only those that make a large write. Returns their size. No frame may
    /// be open. After an <see cref="IOException"/>, the unwritten bytes stay cached.
    /// </summary>
    public int WriteBack(bool includesSmall)
    {
        Check.That(_frame.Count == 0);
        var bytes = 0;
        foreach (var file in includesSmall ? _files : _largeFiles)
        {
            bytes += file.CachedBytes;
            file.WriteBack();
        }

        _largeFiles.Clear();
        return bytes;
    }

    /// <summary>Returns the numbers of entries and of writes to segments since the last call.</summary>
    public (int Entries, int WriteBacks) TakeCounts()
    {
        var counts = (_entryCount, _writeBackCount);
        _entryCount = 0;
        _writeBackCount = 0;
        return counts;
    }

    /// <summary>Returns the files that have synced entries. They stay open until <see cref="Release"/>.</summary>
    public List<IDiskFile> ListSyncedFiles() => [.. _files.Where(file => file.HasSyncedEntries).Select(file => file.Inner)];

    /// <summary>
    /// Returns an action that starts the write-out of the files with synced entries. It omits the files whose small writes would use up the
    /// disk's request limit. Run it once, on any thread.
    /// </summary>
    public Action PrepareWriteOut()
    {
        var files = _files
            .Where(file => file is { HasSyncedEntries: true, DirtyBytes: >= MinWriteOutBytes })
            .Select(file => (file.Inner, Lease: file.RetainForWriteOut()))
            .ToList();
        return () =>
        {
            files.ForEach(file => file.Inner.StartWriteOut());
            files.ForEach(file => file.Lease.Release());
        };
    }

    /// <summary>Releases the segments whose entries were all in the journal's files up to this generation, which are now retired.</summary>
    public void Release(long retiredGeneration) => _files.RemoveAll(file => file.TryDetach(retiredGeneration));

    /// <summary>Closes the segments of a failed directory without writing to them. The journal keeps their bytes.</summary>
    public void Abandon()
    {
        _files.ForEach(file => file.Abandon());
        _files.Clear();
        _largeFiles.Clear();
    }

    /// <summary>Writes the extents of one file, given the index of the last one and their number.</summary>
    internal unsafe void WriteExtents(IDiskFile file, int last, int count)
    {
        if (_pieces.Length < count)
        {
            _pieces = new BytePiece[count * 2];
        }

        var position = Extents[last].Position + Extents[last].Length;
        fixed (byte* start = Bytes)
        {
            for (var (index, at) = (last, count - 1); at >= 0; index = Extents[index].Previous, at--)
            {
                // The extents of a file are adjacent, and none is left behind.
                Check.That(Extents[index].Position + Extents[index].Length == position && (Extents[index].Previous < 0) == (at == 0));
                _pieces[at] = new BytePiece(start + Extents[index].Offset, Extents[index].Length);
                position = Extents[index].Position;
            }

            FaultPoint.Here("journal.before-write-back");
            file.Write(_pieces.AsSpan(0, count), position);
        }

        _writeBackCount++;
    }

    private JournaledFile Cache(PartitionLog log, in Extent extent, bool isSynced)
    {
        var lease = log.Writer.Active.Lease;
        if (lease.Journaled is not { } file)
        {
            file = new JournaledFile(this, lease, log, extent.Position);
            _files.Add(file);
        }

        // A frame never overwrites bytes that are still cached.
        Check.That(_extentCount == 0 || Extents[_extentCount - 1].Offset + Extents[_extentCount - 1].Length <= extent.Offset);
        Extents[_extentCount] = extent with { Previous = file.LastExtent };
        file.Add(_extentCount++, isSynced);
        if (file.CachedBytes >= MaxCachedBytesPerFile)
        {
            _largeFiles.Add(file);
        }

        log.OnJournaled(isSynced);
        return file;
    }
}
