using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>
/// Turns the packets of a binlog dump into events. It verifies sizes and checksums, follows the file and the offset, and expands
/// compressed transactions. Every method throws only <see cref="BinlogException"/>. Owned by the thread that reads the stream.
/// </summary>
/// <param name="hasChecksums">Whether the events before the first format description end with a CRC-32.</param>
internal sealed class EventFramer(bool hasChecksums) : IDisposable
{
    private const int ChecksumBytes = 4,
        BinlogVersion = 4,
        MaxFileNameBytes = 512;
    private const byte InUseFlag = 0x01,
        ArtificialFlag = 0x20;

    private bool _hasChecksums = hasChecksums;
    private long _end;
    private TransactionPayload? _payload;
    private BinlogEvent _outer;

    /// <summary>The name of the current binlog file. Empty before the first event.</summary>
    public string File { get; private set; } = "";

    /// <summary>Whether a compressed transaction has further events, which <see cref="ReadInner"/> returns.</summary>
    public bool HasInnerEvent => _payload is { HasEvent: true };

    /// <summary>Returns the event in a packet. The bytes must stay valid while <see cref="HasInnerEvent"/> is true.</summary>
    public BinlogEvent Read(ReadOnlyMemory<byte> bytes)
    {
        var next = new BinlogEvent(bytes, _end, _end);
        try
        {
            next = Locate(Verify(next), bytes.Length);
            switch (next.Type)
            {
                case EventType.Rotate:
                    var fields = new FieldReader(next.Body);
                    _end = (long)(fields.ReadUInt64() & long.MaxValue);
                    File =
                        fields.Remaining.Length <= MaxFileNameBytes
                            ? Encoding.UTF8.GetString(fields.Remaining)
                            : throw new InvalidDataException($"the file name has {fields.Remaining.Length} bytes");
                    return next;
                case EventType.TransactionPayload:
                    (_payload ??= new TransactionPayload()).Open(next.Bytes[BinlogEvent.HeaderBytes..]);
                    _outer = next;
                    return ReadInner();
                default:
                    return Accept(next);
            }
        }
        catch (InvalidDataException error)
        {
            throw BinlogException.Create(next, error);
        }
    }

    /// <summary>Returns the next event of a compressed transaction, which is valid until the next call.</summary>
    public BinlogEvent ReadInner()
    {
        try
        {
            var next = new BinlogEvent(_payload!.Read(), _outer.Position, _outer.EndPosition);
            return next.Type is EventType.TransactionPayload or EventType.Rotate or EventType.FormatDescription
                ? throw new InvalidDataException($"a compressed transaction contains an event of type {(int)next.Type}")
                : Accept(next);
        }
        catch (InvalidDataException error)
        {
            throw BinlogException.Create(_outer, error);
        }
    }

    public void Dispose() => _payload?.Dispose();

    private static BinlogEvent Accept(in BinlogEvent next) =>
        next.Type == EventType.Incident
            ? throw new BinlogException($"the server logged an incident at offset {next.Position}: changes are missing from the binlog")
        : next.Kind != BinlogEventKind.Other || Enum.IsDefined(next.Type) || next.IsIgnorable ? next
        : throw new BinlogException($"the binlog event at offset {next.Position} has the unknown type {(int)next.Type}");

    /// <summary>Returns whether the events of the file have checksums.</summary>
    private static bool ReadFormat(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        var version = fields.ReadUInt16();
        fields.ReadBytes(50 + 4);
        if (version != BinlogVersion || fields.ReadByte() != BinlogEvent.HeaderBytes)
        {
            throw new InvalidDataException($"the file does not have binlog format {BinlogVersion}");
        }

        // The lengths of the fixed parts of all event types precede the algorithm. They are the same in all supported servers.
        fields.ReadBytes(fields.Remaining.Length - ChecksumBytes - 1);
        return fields.ReadByte() is var algorithm && algorithm <= 1
            ? algorithm == 1
            : throw new InvalidDataException($"the checksum algorithm {algorithm} is unknown");
    }

    /// <summary>Returns the event without its checksum.</summary>
    private ReadOnlyMemory<byte> Verify(in BinlogEvent next)
    {
        var bytes = next.Bytes.Span;
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[BinlogEvent.SizeOffset..]) is var size && size != bytes.Length)
        {
            throw new InvalidDataException($"it declares {size} bytes, but has {bytes.Length}");
        }

        if (next.Type == EventType.FormatDescription)
        {
            _hasChecksums = ReadFormat(next.Body);

            // The checksum does not cover this flag, which the server clears when it closes the file.
            var copy = bytes.ToArray();
            copy[BinlogEvent.FlagsOffset] &= unchecked((byte)~InUseFlag);
            bytes = copy;
        }

        if (!_hasChecksums)
        {
            return next.Bytes;
        }

        return
            bytes.Length >= BinlogEvent.HeaderBytes + ChecksumBytes
            && Crc32.HashToUInt32(bytes[..^ChecksumBytes]) == BinaryPrimitives.ReadUInt32LittleEndian(bytes[^ChecksumBytes..])
            ? next.Bytes[..^ChecksumBytes]
            : throw new InvalidDataException("its CRC-32 does not match");
    }

    private BinlogEvent Locate(ReadOnlyMemory<byte> bytes, int size)
    {
        var next = new BinlogEvent(bytes, _end, _end);
        var end = BinaryPrimitives.ReadUInt32LittleEndian(bytes.Span[BinlogEvent.EndOffset..]);
        if (
            next.Kind == BinlogEventKind.Heartbeat
            || (bytes.Span[BinlogEvent.FlagsOffset] & ArtificialFlag) != 0
            || (end == 0 && next.Type is EventType.FormatDescription or EventType.Rotate)
        )
        {
            return next;
        }

        // The header has only the low 32 bits of the offset, and a large transaction extends a file beyond 4 GiB.
        // From version 11.4, MariaDB writes 0 in the events inside a transaction.
        _end += end == 0 ? size : unchecked(end - (uint)_end);
        return new BinlogEvent(bytes, _end - size, _end);
    }
}
