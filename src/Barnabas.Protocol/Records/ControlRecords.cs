using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;

namespace Barnabas.Protocol.Records;

/// <summary>The type of a control record, stored in the second half of its key. Other values come from newer Kafka versions.</summary>
public enum ControlRecordType : short
{
    Abort = 0,
    Commit = 1,
    LeaderChange = 2,
    SnapshotHeader = 3,
    SnapshotFooter = 4,
    KRaftVersion = 5,
    KRaftVoters = 6,
}

/// <summary>
/// Reads and writes control records: transaction markers, and KRaft's records in its log and snapshots. A key consists of two int16 values,
/// version 0 and the type. Stateless.
/// </summary>
public static class ControlRecords
{
    private const int KeyBytes = 4,
        MarkerBytes = 6;

    /// <summary>
    /// Reads the type from a control record's key, or returns false if the key is invalid. Extra bytes are ignored, because later key
    /// versions may add fields.
    /// </summary>
    public static bool TryReadType(OptionalBytes key, out ControlRecordType type)
    {
        if (key.Length < KeyBytes || BinaryPrimitives.ReadInt16BigEndian(key.Span) < 0)
        {
            type = default;
            return false;
        }

        type = (ControlRecordType)BinaryPrimitives.ReadInt16BigEndian(key.Span[2..]);
        return true;
    }

    /// <summary>Reads the coordinator epoch from a transaction marker, or returns false if the marker is invalid.</summary>
    public static bool TryReadMarker(OptionalBytes value, out int coordinatorEpoch)
    {
        if (value.Length < MarkerBytes || BinaryPrimitives.ReadInt16BigEndian(value.Span) < 0)
        {
            coordinatorEpoch = -1;
            return false;
        }

        coordinatorEpoch = BinaryPrimitives.ReadInt32BigEndian(value.Span[2..]);
        return true;
    }

    /// <summary>
    /// Reads a KRaft control record, whose first field is its version. Throws <see cref="MalformedException"/> if it is invalid.
    /// </summary>
    public static T Read<T>(OptionalBytes value)
        where T : IMessage<T> =>
        value.Length < 2
            ? throw new MalformedException("a control record has no version")
            : MessageCodec.Decode<T>(value.Span, BinaryPrimitives.ReadInt16BigEndian(value.Span));

    /// <summary>Appends a transaction marker, which must be the only record of its control batch.</summary>
    public static void AppendMarker(RecordBatchBuilder batch, long timestampMs, bool commit, int coordinatorEpoch)
    {
        Span<byte> value = stackalloc byte[MarkerBytes];
        BinaryPrimitives.WriteInt16BigEndian(value, 0);
        BinaryPrimitives.WriteInt32BigEndian(value[2..], coordinatorEpoch);
        Append(batch, timestampMs, commit ? ControlRecordType.Commit : ControlRecordType.Abort, value);
    }

    /// <summary>Appends a KRaft control record. Its version field must equal <paramref name="version"/>.</summary>
    public static void Append(RecordBatchBuilder batch, long timestampMs, ControlRecordType type, IMessage value, short version)
    {
        using var body = new ByteWriter();
        value.Write(body, version);
        Check.That(BinaryPrimitives.ReadInt16BigEndian(body.Written) == version);
        Append(batch, timestampMs, type, body.Written);
    }

    private static void Append(RecordBatchBuilder batch, long timestampMs, ControlRecordType type, ReadOnlySpan<byte> value)
    {
        Span<byte> key = stackalloc byte[KeyBytes];
        BinaryPrimitives.WriteInt16BigEndian(key, 0);
        BinaryPrimitives.WriteInt16BigEndian(key[2..], (short)type);
        batch.Append(timestampMs, (ReadOnlySpan<byte>)key, value);
    }
}
