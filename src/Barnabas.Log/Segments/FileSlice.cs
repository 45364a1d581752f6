using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Journal;

namespace Barnabas.Log.Segments;

/// <summary>
/// The reference-counted open data file of a segment. The log holds one reference, and each slice being sent holds another. The last
/// <see cref="Release"/> closes the file, so a deleted segment stays readable until all its slices are sent. Any thread may use it.
/// </summary>
public sealed class SegmentLease(IDiskFile data) : IFileLease
{
    private JournaledFile? _journaled;
    private TailCache? _tail;
    private long _tailAddress = TailCache.None;
    private int _references = 1;
    private int _coldReadEnd;
    private long _coldReadUs;

    /// <summary>The open file. Valid only while a reference is held.</summary>
    public IDiskFile Data => Journaled ?? data;

    /// <summary>
    /// The file with its cached bytes while the shared journal has entries for it; otherwise null. The log's owner sets it.
    /// </summary>
    internal JournaledFile? Journaled
    {
        get => Volatile.Read(ref _journaled);
        set => Volatile.Write(ref _journaled, value);
    }

    /// <summary>
    /// Returns the source of the bytes below a position: the file itself if it has them all, so that sendfile can send them.
    /// </summary>
    internal IDiskFile GetData(int end) => Journaled is { } journaled && end > journaled.FileEnd ? journaled : data;

    /// <inheritdoc/>
    public bool TryReadRecent(Span<byte> buffer, long position)
    {
        var address = Volatile.Read(ref _tailAddress);
        return address != TailCache.None && _tail!.TryRead(address, buffer, position);
    }

    /// <summary>Keeps a copy of bytes that were just written. A file only ever uses one cache. Only the log's owner calls it.</summary>
    internal void CacheWrite(TailCache cache, int position, int length, ReadOnlySpan<BytePiece> pieces)
    {
        Check.That((_tail ??= cache) == cache);
        Volatile.Write(ref _tailAddress, cache.Add(_tailAddress, position, length, pieces));
    }

    /// <summary>Forgets the cached writes, because their positions will be written again. Only the log's owner calls it.</summary>
    internal void ForgetWrites() => Volatile.Write(ref _tailAddress, TailCache.None);

    /// <summary>Adds a reference. Returns false if the file is already closed.</summary>
    public bool TryRetain()
    {
        var current = Volatile.Read(ref _references);
        while (current > 0)
        {
            var before = Interlocked.CompareExchange(ref _references, current + 1, current);
            if (before == current)
            {
                return true;
            }

            current = before;
        }

        return false;
    }

    /// <summary>Adds a reference. The caller must already hold one.</summary>
    public void Retain() => Check.That(TryRetain());

    /// <summary>
    /// Records that a fetch has read a slice from the disk. Returns whether another fetch has already read past its start within the window
    /// of <paramref name="windowUs"/> microseconds. The result is only a hint, so concurrent calls need no synchronization.
    /// </summary>
    public bool RecordColdRead(in FileSlice slice, long nowUs, long windowUs)
    {
        var isRepeated = slice.Position < _coldReadEnd && nowUs - _coldReadUs < windowUs;
        if (!isRepeated)
        {
            _coldReadEnd = slice.End;
            _coldReadUs = nowUs;
        }

        return isRepeated;
    }

    /// <summary>Removes a reference. The last release closes the file.</summary>
    public void Release()
    {
        var references = Interlocked.Decrement(ref _references);
        Check.That(references >= 0);
        if (references == 0)
        {
            data.Dispose();
        }
    }
}

/// <summary>
/// A byte range of a segment. The caller of <see cref="LogView.Slice"/> holds one reference, and releases it after sending the bytes.
/// </summary>
public readonly struct FileSlice(SegmentLease lease, int position, int length)
{
    /// <summary>Whether the slice has no bytes. An empty slice holds no reference.</summary>
    public bool IsEmpty => length == 0;

    /// <summary>
    /// The source of the bytes below <see cref="End"/>. It may lack later bytes, so read those through <see cref="Lease"/>. Not valid for
    /// an empty slice.
    /// </summary>
    public IDiskFile Data => lease.GetData(position + length);

    /// <summary>The lease that keeps the file open. Not valid for an empty slice.</summary>
    public SegmentLease Lease => lease;

    /// <summary>The position of the first byte in the file.</summary>
    public int Position => position;

    public int Length => length;

    /// <summary>The position after the last byte in the file.</summary>
    public int End => position + length;

    /// <summary>Fills the buffer from the start of the slice. Blocks.</summary>
    /// <exception cref="IOException">The disk failed, or the file is shorter than the slice.</exception>
    public void ReadExactly(Span<byte> buffer)
    {
        var data = Data;
        CorruptLogException.ThrowIfShort(data, position + data.Read(buffer, position), position + buffer.Length);
    }

    /// <summary>Adds a reference. The caller must already hold one.</summary>
    public void Retain()
    {
        if (length > 0)
        {
            lease.Retain();
        }
    }

    /// <summary>Removes a reference. The last release closes the file of a deleted segment.</summary>
    public void Release()
    {
        if (length > 0)
        {
            lease.Release();
        }
    }
}
