using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Journal;

/// <summary>
/// The data file of a segment that has entries in the shared journal. Its newest bytes may be only in a <see cref="JournalBuffer"/>, and
/// reads combine them with the file. Owned by the log's shard. Any thread may read: the buffer is reused only after the bytes are in the
/// file, so a reader checks after copying that the file has not grown, and otherwise reads again.
/// </summary>
internal sealed class JournaledFile : IDiskFile
{
    private readonly JournalBuffer _buffer;
    private readonly SegmentLease _lease;
    private readonly PartitionLog _log;
    private int _fileEnd,
        _journaledEnd,
        _lastExtent = -1,
        _extentCount;
    private long _lastGeneration;

    /// <summary>Takes the place of the lease's file, which ends at <paramref name="fileEnd"/>, and keeps that file open.</summary>
    internal JournaledFile(JournalBuffer buffer, SegmentLease lease, PartitionLog log, int fileEnd)
    {
        _buffer = buffer;
        _lease = lease;
        _log = log;
        _fileEnd = fileEnd;
        Inner = lease.Data;
        lease.Retain();
        lease.Journaled = this;
        log.JournaledSegmentCount++;
    }

    /// <summary>The file on disk.</summary>
    internal IDiskFile Inner { get; }

    /// <summary>The position below which all bytes are in <see cref="Inner"/>. Thread-safe.</summary>
    internal int FileEnd => Volatile.Read(ref _fileEnd);

    /// <summary>The index of the newest cached extent, or -1. Thread-safe.</summary>
    internal int LastExtent => Volatile.Read(ref _lastExtent);

    internal int CachedBytes { get; private set; }

    /// <summary>The bytes that were written back since <see cref="RetainForWriteOut"/>.</summary>
    internal int DirtyBytes { get; private set; }

    /// <summary>Whether a synced journal file has an entry, so that this file must be synced before that one is retired.</summary>
    internal bool HasSyncedEntries { get; private set; }

    /// <summary>The number of entries that are on their way to a synced file, whose generation is not known yet.</summary>
    internal int PendingEntries { get; private set; }

    public string Path => Inner.Path;

    public long Length => FileEnd + CachedBytes;

    public int Read(Span<byte> buffer, long position)
    {
        var fileBytes = ReadCached(buffer, position, out var cachedBytes);
        var read = fileBytes == 0 ? 0 : Inner.Read(buffer[..fileBytes], position);
        return read < fileBytes ? read : fileBytes + cachedBytes;
    }

    public int ReadUncached(Span<byte> buffer, long position)
    {
        var fileBytes = ReadCached(buffer, position, out var cachedBytes);
        var read = fileBytes == 0 ? 0 : Inner.ReadUncached(buffer[..fileBytes], position);
        return read < fileBytes ? read : fileBytes + cachedBytes;
    }

    public void Prefetch(long position, int length) => Inner.Prefetch(position, length);

    public bool IsResident(long position, int length) =>
        Math.Min(length, FileEnd - position) is not (> 0 and var fileBytes) || Inner.IsResident(position, (int)fileBytes);

    public unsafe void Write(ReadOnlySpan<byte> bytes, long position)
    {
        fixed (byte* start = bytes)
        {
            Write([new BytePiece(start, bytes.Length)], position);
        }
    }

    public void Write(ReadOnlySpan<BytePiece> pieces, long position)
    {
        // A replay would restore the journal's bytes over these.
        Check.That(position >= _journaledEnd);
        WriteBack();
        Inner.Write(pieces, position);
        foreach (var piece in pieces)
        {
            position += piece.Length;
        }

        Volatile.Write(ref _fileEnd, (int)position);
    }

    /// <summary>
    /// Removes what a failed direct write left. It never removes bytes that the journal has, because a replay would restore them.
    /// </summary>
    public void Truncate(long length)
    {
        Check.That(length >= _journaledEnd);

        // The shard may be writing cached bytes back while another thread rewinds the log. The file then has nothing to remove.
        if (LastExtent < 0)
        {
            Inner.Truncate(length);
            if (length < FileEnd)
            {
                Volatile.Write(ref _fileEnd, (int)length);
            }
        }
    }

    public void Reserve(long length) => Inner.Reserve(length);

    public void StartWriteOut() => Inner.StartWriteOut();

    /// <summary>Syncs the bytes in the file. The owner calls <see cref="WriteBack"/> before it creates a job that syncs.</summary>
    public void Sync() => Inner.Sync();

    // The lease closes the file.
    public void Dispose() { }

    /// <summary>Appends an extent of the buffer. <see cref="OnEntryWritten"/> must follow.</summary>
    internal void Add(int extent, bool isSynced)
    {
        Check.That(_buffer.Extents[extent].Position == Length);
        Check.That(extent > _lastExtent);
        _buffer.CachedFileCount += _extentCount++ == 0 ? 1 : 0;
        CachedBytes += _buffer.Extents[extent].Length;
        _journaledEnd = (int)Length;
        HasSyncedEntries |= isSynced;
        PendingEntries++;
        Volatile.Write(ref _lastExtent, extent);
    }

    /// <summary>Records the generation of the journal file that has, or may have, the oldest pending entry.</summary>
    internal void OnEntryWritten(long generation)
    {
        Check.That(--PendingEntries >= 0);
        _lastGeneration = Math.Max(_lastGeneration, generation);
    }

    /// <summary>Writes the cached bytes to the file. After an <see cref="IOException"/>, they are still cached.</summary>
    internal void WriteBack()
    {
        if (_extentCount > 0)
        {
            _buffer.WriteExtents(Inner, _lastExtent, _extentCount);

            // The extents are unlinked first. A reader that saw the new end with the old extents would not notice their reuse.
            Volatile.Write(ref _lastExtent, -1);
            Interlocked.Add(ref _fileEnd, CachedBytes);
            _extentCount = 0;
            DirtyBytes += CachedBytes;
            CachedBytes = 0;
            _buffer.CachedFileCount--;
            Check.That(_buffer.CachedFileCount >= 0 && _fileEnd == _journaledEnd);
        }
    }

    /// <summary>Gives the lease its own file back, unless the journal has entries after this generation.</summary>
    internal bool TryDetach(long retiredGeneration)
    {
        if (_lastGeneration > retiredGeneration || PendingEntries > 0)
        {
            return false;
        }

        Check.That(_extentCount == 0);
        _lease.Journaled = null;
        _log.JournaledSegmentCount--;
        _lease.Release();
        return true;
    }

    /// <summary>Resets <see cref="DirtyBytes"/>, and keeps <see cref="Inner"/> open until the returned lease is released.</summary>
    internal SegmentLease RetainForWriteOut()
    {
        DirtyBytes = 0;
        _lease.Retain();
        return _lease;
    }

    /// <summary>Stops keeping the file open. Readers still get the cached bytes.</summary>
    internal void Abandon() => _lease.Release();

    // Fills the end of the buffer from the cache, and returns the number of bytes before that, which must be read from the file.
    private int ReadCached(Span<byte> buffer, long position, out int cachedBytes)
    {
        while (true)
        {
            var fileEnd = FileEnd;
            var last = LastExtent;
            if (last < 0 || position + buffer.Length <= fileEnd)
            {
                cachedBytes = 0;
                return buffer.Length;
            }

            var fileBytes = (int)Math.Max(0, fileEnd - position);
            cachedBytes = CopyExtents(last, buffer[fileBytes..], position + fileBytes);
            Volatile.ReadBarrier();
            if (FileEnd == fileEnd)
            {
                return fileBytes;
            }
        }
    }

    // The extents may be reused while this runs. Their values are then meaningless, but never cause an access out of bounds.
    private int CopyExtents(int last, Span<byte> buffer, long position)
    {
        var copied = 0;
        for (var index = last; index >= 0; )
        {
            var extent = _buffer.Extents[index];
            var from = Math.Max(position, extent.Position);
            var count = Math.Min(position + buffer.Length, (long)extent.Position + extent.Length) - from;
            if (count > 0 && (long)extent.Offset + extent.Length <= _buffer.Bytes.Length)
            {
                _buffer.Bytes.AsSpan(extent.Offset + (int)(from - extent.Position), (int)count).CopyTo(buffer[(int)(from - position)..]);
                copied += (int)count;
            }

            index = extent.Position > position ? extent.Previous : -1;
        }

        return copied;
    }
}
