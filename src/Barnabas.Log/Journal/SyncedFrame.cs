using System.Buffers.Binary;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Journal;

/// <summary>
/// Collects the entries of one sync of a <see cref="SyncedJournalFile"/>, in memory from which a disk can write directly. Owned by the loop
/// that writes the file.
/// </summary>
public sealed class SyncedFrame
{
    private const int EntriesStart = JournalFormat.FrameHeaderBytes + JournalFormat.FrameNumberBytes;
    private byte[] _array = [];
    private int _start,
        _end = EntriesStart;
    private long _number;

    /// <summary>The size of the entries, in bytes.</summary>
    public int EntryBytes => _end - EntriesStart;

    /// <summary>The size of the blocks that the frame occupies in a file, in bytes.</summary>
    internal int BlockBytes => JournalFormat.RoundUpToBlock(_end + 1);

    /// <summary>Appends complete entries. The frame must stay below <see cref="JournalFormat.MaxFrameBytes"/>.</summary>
    public void Add(ReadOnlySpan<byte> entries)
    {
        entries.CopyTo(GetBytes(_end + entries.Length)[_end..]);
        _end += entries.Length;
    }

    /// <summary>Removes all entries.</summary>
    public void Clear() => _end = EntriesStart;

    /// <summary>Allocates pinned memory with a block-aligned range of this size, and returns the start of that range.</summary>
    internal static unsafe (byte[] Array, int Start) AllocateBlocks(int bytes)
    {
        var array = GC.AllocateUninitializedArray<byte>(bytes + IDiskFile.BlockBytes, pinned: true);
        fixed (byte* first = array)
        {
            return (array, (int)(-(nint)first & (IDiskFile.BlockBytes - 1)));
        }
    }

    /// <summary>Returns the complete frame, followed by zeros up to <paramref name="totalBytes"/>.</summary>
    internal ReadOnlySpan<byte> Seal(ulong salt, int totalBytes)
    {
        var bytes = GetBytes(totalBytes);
        BinaryPrimitives.WriteInt64BigEndian(bytes[JournalFormat.FrameHeaderBytes..], _number);
        JournalFormat.SealFrame(bytes[..(_end + 1)], salt);
        bytes[(_end + 1)..].Clear();
        return bytes;
    }

    /// <summary>Gives the next frame the next number, which tells a replay that this one was durable.</summary>
    internal void OnSynced() => _number++;

    private Span<byte> GetBytes(int count)
    {
        if (count > _array.Length - _start)
        {
            var (array, start) = AllocateBlocks((int)System.Numerics.BitOperations.RoundUpToPowerOf2((uint)count));
            _array.AsSpan(_start, Math.Min(_end, _array.Length - _start)).CopyTo(array.AsSpan(start));
            (_array, _start) = (array, start);
        }

        return _array.AsSpan(_start, count);
    }
}
