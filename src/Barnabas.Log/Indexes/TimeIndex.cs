using System.Buffers.Binary;

namespace Barnabas.Log.Indexes;

/// <summary>
/// A time index entry. No batch up to <c>RelativeOffset</c> has a later timestamp than <c>TimestampMs</c>. The offset is relative to the
/// segment's base offset.
/// </summary>
internal readonly record struct TimeEntry(long TimestampMs, int RelativeOffset);

/// <summary>
/// The in-memory sparse index from timestamp to offset for one segment. Owned by the log's owner, which appends. Any thread may read up to
/// the published count.
/// </summary>
internal sealed class TimeIndex
{
    internal const int EntryBytes = 12;
    private TimeEntry[] _entries;
    private int _count;

    internal TimeIndex() => _entries = [];

    private TimeIndex(TimeEntry[] entries, int count)
    {
        _entries = entries;
        _count = count;
    }

    internal int Count => Volatile.Read(ref _count);

    /// <summary>Appends an entry if both its timestamp and its offset exceed those of the last entry. Owner only.</summary>
    internal void AddIfLater(long timestampMs, int relativeOffset)
    {
        var count = _count;
        if (count > 0 && (_entries[count - 1].TimestampMs >= timestampMs || _entries[count - 1].RelativeOffset >= relativeOffset))
        {
            return;
        }

        if (count == _entries.Length)
        {
            var grown = new TimeEntry[Math.Max(16, count * 2)];
            _entries.AsSpan(0, count).CopyTo(grown);
            Volatile.Write(ref _entries, grown);
        }

        _entries[count] = new TimeEntry(timestampMs, relativeOffset);
        Volatile.Write(ref _count, count + 1);
    }

    /// <summary>Returns a copy with the entries up to an offset.</summary>
    internal TimeIndex TruncateAfter(int relativeOffset)
    {
        var entries = Entries();
        var count = entries.Length;
        while (count > 0 && entries[count - 1].RelativeOffset > relativeOffset)
        {
            count--;
        }

        return new TimeIndex(entries[..count].ToArray(), count);
    }

    /// <summary>
    /// Returns the last entry with a timestamp below <paramref name="timestampMs"/>, or (-1, 0) if there is none. A search by timestamp can
    /// start at that entry.
    /// </summary>
    internal TimeEntry Floor(long timestampMs)
    {
        var entries = Entries();
        var low = 0;
        var high = entries.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (entries[middle].TimestampMs < timestampMs)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low > 0 ? entries[low - 1] : new TimeEntry(-1, 0);
    }

    /// <summary>Returns the last entry, or (-1, 0) if the index is empty.</summary>
    internal TimeEntry Last()
    {
        var entries = Entries();
        return entries.IsEmpty ? new TimeEntry(-1, 0) : entries[^1];
    }

    /// <summary>Returns the contents of the <c>.timeindex</c> file.</summary>
    internal byte[] ToBytes()
    {
        var entries = Entries();
        var bytes = new byte[entries.Length * EntryBytes];
        for (var i = 0; i < entries.Length; i++)
        {
            BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(i * EntryBytes), entries[i].TimestampMs);
            BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan((i * EntryBytes) + 8), entries[i].RelativeOffset);
        }

        return bytes;
    }

    /// <summary>Parses a time index file. Returns null if its size is invalid or its entries do not ascend.</summary>
    internal static TimeIndex? FromBytes(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length % EntryBytes != 0)
        {
            return null;
        }

        var entries = new TimeEntry[bytes.Length / EntryBytes];
        for (var i = 0; i < entries.Length; i++)
        {
            var at = bytes[(i * EntryBytes)..];
            entries[i] = new TimeEntry(BinaryPrimitives.ReadInt64BigEndian(at), BinaryPrimitives.ReadInt32BigEndian(at[8..]));
            if (
                entries[i].RelativeOffset < 0
                || (
                    i > 0
                    && (entries[i].TimestampMs < entries[i - 1].TimestampMs || entries[i].RelativeOffset < entries[i - 1].RelativeOffset)
                )
            )
            {
                return null;
            }
        }

        return new TimeIndex(entries, entries.Length);
    }

    internal ReadOnlySpan<TimeEntry> Entries()
    {
        var count = Volatile.Read(ref _count);
        return Volatile.Read(ref _entries).AsSpan(0, count);
    }
}
