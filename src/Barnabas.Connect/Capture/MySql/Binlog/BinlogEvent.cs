using System.Buffers.Binary;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>The meaning of an event, which is the same for all its encodings.</summary>
internal enum BinlogEventKind : byte
{
    /// <summary>An event that changes no data and delimits no transaction.</summary>
    Other,

    Heartbeat,
    Gtid,
    Query,
    TableMap,
    Rows,

    /// <summary>The commit of a transaction.</summary>
    Xid,

    XaPrepare,
}

/// <summary>One event of the binlog. It borrows its bytes from the stream or the spool that returned it.</summary>
internal readonly struct BinlogEvent
{
    public const int HeaderBytes = 19,
        SizeOffset = 9,
        EndOffset = 13,
        FlagsOffset = 17;

    /// <summary>Wraps the header and body of an event, without its checksum.</summary>
    /// <exception cref="BinlogException">The header is incomplete.</exception>
    public BinlogEvent(ReadOnlyMemory<byte> bytes, long position, long endPosition)
    {
        Bytes = bytes.Length >= HeaderBytes ? bytes : throw new BinlogException($"the binlog event at offset {position} is truncated");
        Position = position;
        EndPosition = endPosition;
        Type = (EventType)bytes.Span[4];
    }

    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>The offset in the binlog file. All events of a compressed transaction have the offset of its payload event.</summary>
    public long Position { get; }

    public long EndPosition { get; }

    public EventType Type { get; }

    /// <summary>When the statement started, in seconds since 1970.</summary>
    public uint Timestamp => BinaryPrimitives.ReadUInt32LittleEndian(Bytes.Span);

    /// <summary>The ID of the server on which the event originated.</summary>
    public uint ServerId => BinaryPrimitives.ReadUInt32LittleEndian(Bytes.Span[5..]);

    /// <summary>Whether the server allows a reader that does not know the type to skip the event.</summary>
    public bool IsIgnorable => (Bytes.Span[FlagsOffset] & 0x80) != 0;

    /// <summary>Whether the statement, or an earlier one of the same stored routine, used a temporary table.</summary>
    public bool IsThreadSpecific => (Bytes.Span[FlagsOffset] & 0x04) != 0;

    public ReadOnlySpan<byte> Body => Bytes.Span[HeaderBytes..];

    public BinlogEventKind Kind =>
        Type switch
        {
            (>= EventType.WriteRowsV1 and <= EventType.DeleteRowsV1)
            or (>= EventType.WriteRows and <= EventType.DeleteRows)
            or EventType.PartialUpdateRows
            or (>= EventType.CompressedWriteRowsV1 and <= EventType.CompressedDeleteRows) => BinlogEventKind.Rows,
            EventType.TableMap => BinlogEventKind.TableMap,
            EventType.Gtid or EventType.AnonymousGtid or EventType.TaggedGtid or EventType.MariaDbGtid => BinlogEventKind.Gtid,
            EventType.Query or EventType.CompressedQuery or EventType.ExecuteLoadQuery => BinlogEventKind.Query,
            EventType.Xid => BinlogEventKind.Xid,
            EventType.XaPrepare => BinlogEventKind.XaPrepare,
            EventType.Heartbeat or EventType.HeartbeatV2 => BinlogEventKind.Heartbeat,
            _ => BinlogEventKind.Other,
        };
}
