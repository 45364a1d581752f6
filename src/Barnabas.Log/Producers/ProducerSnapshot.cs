using System.Buffers.Binary;
using Barnabas.Base.Bytes;

namespace Barnabas.Log.Producers;

/// <summary>
/// Encodes and decodes <c>.snapshot</c> files: version 1, the CRC-32C of the remainder, a count, and 46 bytes per producer with its last
/// batch. Stateless.
/// </summary>
internal static class ProducerSnapshot
{
    private const short Version = 1;
    private const int HeaderBytes = 10,
        EntryBytes = 46,
        CrcAt = 2,
        ChecksummedAt = 6,
        LastOffsetAt = 14,
        TransactionAt = 38;

    internal static byte[] ToBytes(ProducerStates states)
    {
        var bytes = new byte[HeaderBytes + (states.Count * EntryBytes)];
        BinaryPrimitives.WriteInt16BigEndian(bytes, Version);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(ChecksummedAt), states.Count);
        var at = HeaderBytes;
        foreach (var entry in states.Entries)
        {
            Write(entry, bytes.AsSpan(at, EntryBytes));
            at += EntryBytes;
        }

        BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(CrcAt), Crc32C.Compute(bytes.AsSpan(ChecksummedAt)));
        return bytes;
    }

    /// <summary>
    /// Loads a snapshot taken at <paramref name="offset"/> into an empty state. Returns false, and loads nothing, if the bytes are invalid.
    /// A snapshot that refers to records at or after its own offset is also rejected, because it belongs to another log.
    /// </summary>
    internal static bool TryLoad(ReadOnlySpan<byte> bytes, long offset, ProducerStates states)
    {
        if (
            bytes.Length < HeaderBytes
            || BinaryPrimitives.ReadInt16BigEndian(bytes) != Version
            || BinaryPrimitives.ReadUInt32BigEndian(bytes[CrcAt..]) != Crc32C.Compute(bytes[ChecksummedAt..])
            || BinaryPrimitives.ReadInt32BigEndian(bytes[ChecksummedAt..]) * (long)EntryBytes != bytes.Length - HeaderBytes
        )
        {
            return false;
        }

        for (var at = HeaderBytes; at < bytes.Length; at += EntryBytes)
        {
            if (
                Math.Max(
                    BinaryPrimitives.ReadInt64BigEndian(bytes[(at + LastOffsetAt)..]),
                    BinaryPrimitives.ReadInt64BigEndian(bytes[(at + TransactionAt)..])
                ) >= offset
            )
            {
                return false;
            }
        }

        for (var at = HeaderBytes; at < bytes.Length; at += EntryBytes)
        {
            states.Restore(Read(bytes.Slice(at, EntryBytes)));
        }

        return true;
    }

    private static void Write(ProducerEntry entry, Span<byte> bytes)
    {
        var last = entry.Count > 0 ? entry.Last : new ProducerBatch(-1, 0, -1, -1);
        BinaryPrimitives.WriteInt64BigEndian(bytes, entry.ProducerId);
        BinaryPrimitives.WriteInt16BigEndian(bytes[8..], entry.Epoch);
        BinaryPrimitives.WriteInt32BigEndian(bytes[10..], last.LastSequence);
        BinaryPrimitives.WriteInt64BigEndian(bytes[LastOffsetAt..], last.LastOffset);
        BinaryPrimitives.WriteInt32BigEndian(bytes[22..], last.OffsetDelta);
        BinaryPrimitives.WriteInt64BigEndian(bytes[26..], entry.LastTimestampMs);
        BinaryPrimitives.WriteInt32BigEndian(bytes[34..], entry.CoordinatorEpoch);
        BinaryPrimitives.WriteInt64BigEndian(bytes[TransactionAt..], entry.TransactionFirstOffset);
    }

    private static ProducerEntry Read(ReadOnlySpan<byte> bytes)
    {
        var entry = new ProducerEntry(BinaryPrimitives.ReadInt64BigEndian(bytes))
        {
            LastTimestampMs = BinaryPrimitives.ReadInt64BigEndian(bytes[26..]),
            CoordinatorEpoch = BinaryPrimitives.ReadInt32BigEndian(bytes[34..]),
            TransactionFirstOffset = BinaryPrimitives.ReadInt64BigEndian(bytes[TransactionAt..]),
        };
        entry.SetEpoch(BinaryPrimitives.ReadInt16BigEndian(bytes[8..]));
        var lastOffset = BinaryPrimitives.ReadInt64BigEndian(bytes[LastOffsetAt..]);
        var offsetDelta = BinaryPrimitives.ReadInt32BigEndian(bytes[22..]);
        if (lastOffset >= 0 && offsetDelta >= 0)
        {
            var lastSequence = BinaryPrimitives.ReadInt32BigEndian(bytes[10..]);
            entry.Add(new ProducerBatch(lastSequence, offsetDelta, lastOffset, entry.LastTimestampMs));
        }

        return entry;
    }
}
