using System.Buffers.Binary;

namespace Barnabas.Log.Indexes;

/// <summary>
/// An aborted transaction. Consumers with <c>read_committed</c> skip the producer's records between the first and last offset.
/// </summary>
/// <param name="ProducerId">The transaction's producer.</param>
/// <param name="FirstOffset">The offset of its first record.</param>
/// <param name="LastOffset">The offset of its abort marker.</param>
/// <param name="LastStableOffset">The last stable offset after the marker was written. Every transaction that ends later starts at or after
/// this offset.</param>
public readonly record struct AbortedTransaction(long ProducerId, long FirstOffset, long LastOffset, long LastStableOffset);

/// <summary>
/// The aborted transactions whose markers are in one segment, in marker order. Owned by the log's owner, which appends. Any thread may read
/// up to the published count.
/// </summary>
internal sealed class TransactionIndex
{
    private const int EntryBytes = 34;
    private AbortedTransaction[] _entries;
    private int _count;

    internal TransactionIndex()
        : this([]) { }

    private TransactionIndex(AbortedTransaction[] entries)
    {
        _entries = entries;
        _count = entries.Length;
    }

    internal ReadOnlySpan<AbortedTransaction> Entries
    {
        get
        {
            var count = Volatile.Read(ref _count);
            return Volatile.Read(ref _entries).AsSpan(0, count);
        }
    }

    /// <summary>Appends an entry, in log order. Owner only.</summary>
    internal void Add(in AbortedTransaction aborted)
    {
        var count = _count;
        if (count == _entries.Length)
        {
            var grown = new AbortedTransaction[Math.Max(4, count * 2)];
            _entries.AsSpan(0, count).CopyTo(grown);
            Volatile.Write(ref _entries, grown);
        }

        _entries[count] = aborted;
        Volatile.Write(ref _count, count + 1);
    }

    /// <summary>Returns a copy without the transactions whose markers are at or after an offset.</summary>
    internal TransactionIndex TruncatedTo(long offset)
    {
        var entries = Entries;
        var count = entries.Length;
        while (count > 0 && entries[count - 1].LastOffset >= offset)
        {
            count--;
        }

        return new TransactionIndex(entries[..count].ToArray());
    }

    internal byte[] ToBytes()
    {
        var entries = Entries;
        var bytes = new byte[entries.Length * EntryBytes];
        for (var i = 0; i < entries.Length; i++)
        {
            var at = bytes.AsSpan(i * EntryBytes);
            BinaryPrimitives.WriteInt64BigEndian(at[2..], entries[i].ProducerId);
            BinaryPrimitives.WriteInt64BigEndian(at[10..], entries[i].FirstOffset);
            BinaryPrimitives.WriteInt64BigEndian(at[18..], entries[i].LastOffset);
            BinaryPrimitives.WriteInt64BigEndian(at[26..], entries[i].LastStableOffset);
        }

        return bytes;
    }

    /// <summary>
    /// Parses a transaction index file. Returns null if it is invalid, or has markers outside the range from <paramref name="baseOffset"/>
    /// up to <paramref name="endOffset"/> (exclusive).
    /// </summary>
    internal static TransactionIndex? FromBytes(ReadOnlySpan<byte> bytes, long baseOffset, long endOffset)
    {
        if (bytes.Length % EntryBytes != 0)
        {
            return null;
        }

        var entries = new AbortedTransaction[bytes.Length / EntryBytes];
        for (var i = 0; i < entries.Length; i++)
        {
            var at = bytes[(i * EntryBytes)..];
            entries[i] = new AbortedTransaction(
                BinaryPrimitives.ReadInt64BigEndian(at[2..]),
                BinaryPrimitives.ReadInt64BigEndian(at[10..]),
                BinaryPrimitives.ReadInt64BigEndian(at[18..]),
                BinaryPrimitives.ReadInt64BigEndian(at[26..])
            );
            var previousOffset = i == 0 ? baseOffset - 1 : entries[i - 1].LastOffset;
            if (BinaryPrimitives.ReadInt16BigEndian(at) != 0 || !IsPlausible(entries[i], previousOffset, endOffset))
            {
                return null;
            }
        }

        return new TransactionIndex(entries);
    }

    private static bool IsPlausible(in AbortedTransaction entry, long previousOffset, long endOffset) =>
        entry.ProducerId >= 0
        && entry.FirstOffset >= 0
        && entry.FirstOffset <= entry.LastOffset
        && entry.LastOffset > previousOffset
        && entry.LastOffset < endOffset
        && entry.LastStableOffset >= 0
        && entry.LastStableOffset <= entry.LastOffset + 1;
}
