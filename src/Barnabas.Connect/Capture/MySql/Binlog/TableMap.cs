using System.Text;
using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>The event that describes a table to the rows events that follow it. It holds a copy of the bytes. Immutable.</summary>
internal sealed class TableMap
{
    public const int TableIdBytes = 6;

    private const int FixedBytes = TableIdBytes + 2,
        MaxColumns = 8192;

    private readonly BinlogEvent _event;
    private readonly int _columnsOffset;

    private TableMap(in BinlogEvent source)
    {
        _event = new BinlogEvent(source.Bytes.ToArray(), source.Position, source.EndPosition);
        var fields = new FieldReader(source.Body);
        TableId = fields.ReadUnsigned(TableIdBytes);
        fields.ReadUInt16();
        Database = Encoding.UTF8.GetString(fields.ReadBytes(fields.ReadByte() + 1)[..^1]);
        Name = Encoding.UTF8.GetString(fields.ReadBytes(fields.ReadByte() + 1)[..^1]);
        _columnsOffset = source.Body.Length - fields.Remaining.Length;
    }

    /// <summary>The number by which rows events name the table. The server reuses it for other tables after a restart.</summary>
    public ulong TableId { get; }

    public string Database { get; }

    public string Name { get; }

    /// <summary>Reads the ID and the name, which succeeds for columns of any type.</summary>
    /// <exception cref="BinlogException">The event is truncated.</exception>
    public static TableMap Parse(in BinlogEvent source)
    {
        try
        {
            return new TableMap(source);
        }
        catch (InvalidDataException error)
        {
            throw BinlogException.Create(source, error);
        }
    }

    /// <summary>Returns whether another table map has the same name and columns. Its table ID may differ.</summary>
    public bool Matches(in BinlogEvent other) =>
        other.Body.Length >= FixedBytes && other.Body[FixedBytes..].SequenceEqual(_event.Body[FixedBytes..]);

    /// <exception cref="BinlogException">The event is invalid, lacks the full metadata, or has a column of an unknown type.</exception>
    public BinlogColumn[] ReadColumns(Collations collations, bool isMariaDb)
    {
        try
        {
            var fields = new FieldReader(_event.Body[_columnsOffset..]);
            var types = fields.ReadBytes(fields.ReadPacked(MaxColumns, "the number of columns"));
            var metadata = new FieldReader(fields.ReadPackedBytes());
            var nullable = fields.ReadBytes((types.Length + 7) / 8);
            var columns = new BinlogColumn[types.Length];
            for (var i = 0; i < columns.Length; i++)
            {
                columns[i] = ReadColumn((FieldType)types[i], ref metadata, i);
                columns[i].IsNullable = ((nullable[i / 8] >> (i % 8)) & 1) != 0;
            }

            if (columns.Length == 0 || !metadata.IsEmpty)
            {
                throw new InvalidDataException("the column types do not match their metadata");
            }

            return OptionalMetadata.TryApply(fields, columns, collations, isMariaDb)
                ? columns
                : throw new BinlogException(
                    $"the table map of {Database}.{Name} at offset {_event.Position} has no column names, because it was logged without "
                        + "binlog_row_metadata=FULL"
                );
        }
        catch (InvalidDataException error)
        {
            throw BinlogException.Create(_event, error);
        }
    }

    private static (FieldType Type, int Length, int Scale) ReadFixedString(int realType, int length) =>
        // Two inverted bits of the real type are the high bits of the length.
        ((FieldType)(realType | 0x30), length | ((~realType & 0x30) << 4), 0);

    private BinlogColumn ReadColumn(FieldType code, ref FieldReader metadata, int ordinal)
    {
        var (type, length, scale) = code switch
        {
            FieldType.TinyInt
            or FieldType.SmallInt
            or FieldType.MediumInt
            or FieldType.Int
            or FieldType.BigInt
            or FieldType.Year
            or FieldType.Date
            or FieldType.OldTime
            or FieldType.OldDateTime
            or FieldType.OldTimestamp => (code, 0, 0),
            FieldType.Float
            or FieldType.Double
            or FieldType.Blob
            or FieldType.CompressedBlob
            or FieldType.Json
            or FieldType.Geometry
            or FieldType.Vector => (code, metadata.ReadByte(), 0),
            FieldType.Time or FieldType.DateTime or FieldType.Timestamp => (code, 0, metadata.ReadByte()),
            FieldType.VarChar or FieldType.CompressedVarChar => (code, metadata.ReadUInt16(), 0),
            FieldType.Decimal => (code, metadata.ReadByte(), metadata.ReadByte()),
            FieldType.Bit => (code, metadata.ReadByte() + (8 * metadata.ReadByte()), 0),
            FieldType.Char => ReadFixedString(metadata.ReadByte(), metadata.ReadByte()),
            _ => throw new BinlogException(
                $"column {ordinal + 1} of {Database}.{Name} has the unknown type {(int)code} at offset {_event.Position}"
            ),
        };
        var isValid = type switch
        {
            FieldType.Enum => length is 1 or 2,
            FieldType.Set => length is >= 1 and <= 8,
            _ when type != code => false,
            FieldType.Blob or FieldType.CompressedBlob or FieldType.Json or FieldType.Geometry or FieldType.Vector => length
                is >= 1
                    and <= 4,
            FieldType.Decimal => length is >= 1 and <= PackedDecimal.MaxPrecision && scale <= length,
            FieldType.Bit => length <= 64,
            _ => scale <= 6,
        };
        return isValid
            ? new BinlogColumn
            {
                Type = type,
                Length = length,
                Scale = scale,
            }
            : throw new InvalidDataException($"column {ordinal + 1} has type {(int)type}, length {length} and scale {scale}");
    }
}
