using System.Numerics;
using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>
/// Decodes the rows of one event after another into reusable rows. It allocates only for compressed data and partial JSON updates. Its
/// methods throw <see cref="BinlogException"/> for invalid bytes. Owned by the thread that decodes.
/// </summary>
internal sealed class RowsDecoder
{
    private const int MaxRetainedBytes = 4 << 20;
    private const ulong PartialJsonOption = 1;

    private readonly ByteWriter _inflatedRows = new(),
        _value = new();
    private BinlogEvent _event;
    private RowLayout _layout = null!;
    private ReadOnlyMemory<byte> _rows,
        _firstColumns,
        _secondColumns;

    /// <summary>The binary JSON values of the last old row, to which a partial update applies.</summary>
    private ReadOnlyMemory<byte>?[] _oldJson = [];
    private int _ordinal;

    /// <summary>Insert, update or delete.</summary>
    public ChangeKind Operation { get; private set; }

    /// <summary>Whether the rows have every column, as with <c>binlog_row_image=FULL</c>. Omitted columns are absent.</summary>
    public bool HasAllColumns { get; private set; }

    /// <summary>Starts to decode a rows event, whose bytes must stay valid until its last row is read.</summary>
    public void Open(in BinlogEvent source, RowLayout layout)
    {
        _event = source;
        _layout = layout;
        _rows = default;
        (Operation, var hasExtraData) = source.Type switch
        {
            EventType.WriteRowsV1 or EventType.CompressedWriteRowsV1 => (ChangeKind.Insert, false),
            EventType.UpdateRowsV1 or EventType.CompressedUpdateRowsV1 => (ChangeKind.Update, false),
            EventType.DeleteRowsV1 or EventType.CompressedDeleteRowsV1 => (ChangeKind.Delete, false),
            EventType.WriteRows or EventType.CompressedWriteRows => (ChangeKind.Insert, true),
            EventType.DeleteRows or EventType.CompressedDeleteRows => (ChangeKind.Delete, true),
            _ => (ChangeKind.Update, true),
        };
        try
        {
            var fields = new FieldReader(source.Body);
            fields.ReadBytes(TableMap.TableIdBytes + 2);
            fields.ReadBytes(hasExtraData ? fields.ReadUInt16() - 2 : 0);
            var count = layout.Columns.Length;
            if (fields.ReadPacked() is var declared && declared != (ulong)count)
            {
                throw new InvalidDataException($"its column count is {declared}, but that of {layout.Table.Name} is {count}");
            }

            _firstColumns = Take(source.Bytes, ref fields, (count + 7) / 8);
            _secondColumns = Operation == ChangeKind.Update ? Take(source.Bytes, ref fields, (count + 7) / 8) : _firstColumns;
            HasAllColumns = CountBits(_firstColumns.Span, count) == count && CountBits(_secondColumns.Span, count) == count;
            _rows =
                source.Type >= EventType.CompressedWriteRowsV1
                    ? Zlib.Inflate(fields.Remaining, _inflatedRows)
                    : source.Bytes[^fields.Remaining.Length..];
            if (source.Type == EventType.PartialUpdateRows)
            {
                _oldJson = new ReadOnlyMemory<byte>?[count];
            }
        }
        catch (InvalidDataException error)
        {
            throw BinlogException.Create(source, error);
        }
    }

    /// <summary>Decodes the next row. An insert sets only <paramref name="after"/>, and a delete only <paramref name="before"/>.</summary>
    /// <returns>False after the last row.</returns>
    public bool Next(Row before, Row after)
    {
        if (_rows.IsEmpty)
        {
            return false;
        }

        try
        {
            var fields = new FieldReader(_rows.Span);
            var isPartial = _event.Type == EventType.PartialUpdateRows;
            _ordinal = 0;
            if (isPartial)
            {
                Array.Clear(_oldJson);
            }

            ReadImage(ref fields, _firstColumns.Span, [], Operation == ChangeKind.Insert ? after : before);
            if (Operation == ChangeKind.Update)
            {
                var hasDiffs = isPartial && fields.ReadPacked((int)PartialJsonOption, "the set of value options") != 0;
                ReadImage(ref fields, _secondColumns.Span, hasDiffs ? fields.ReadBytes((_layout.JsonColumns + 7) / 8) : [], after);
            }

            _rows =
                fields.Remaining.Length < _rows.Length
                    ? _rows[^fields.Remaining.Length..]
                    : throw new InvalidDataException("a row has no columns");
            return true;
        }
        catch (InvalidDataException error)
        {
            throw new BinlogException(
                $"column {_layout.Columns[_ordinal].Stored.Name} of {_layout.Table.Name} is invalid in the binlog event at offset "
                    + $"{_event.Position}: {error.Message}",
                error
            );
        }
    }

    private static bool IsSet(ReadOnlySpan<byte> bits, int index) => ((bits[index >> 3] >> (index & 7)) & 1) != 0;

    private static int CountBits(ReadOnlySpan<byte> bits, int count)
    {
        var set = 0;
        for (var i = 0; i < bits.Length; i++)
        {
            set += BitOperations.PopCount(bits[i] & ((1u << Math.Min(8, count - (8 * i))) - 1));
        }

        return set;
    }

    /// <summary>Reads bytes as a part of <paramref name="whole"/>, which must end where the reader ends.</summary>
    private static ReadOnlyMemory<byte> Take(ReadOnlyMemory<byte> whole, ref FieldReader fields, long length) =>
        whole.Slice(whole.Length - fields.Remaining.Length, fields.ReadBytes(length).Length);

    private static long ReadInteger(ref FieldReader fields, int bytes, bool isUnsigned)
    {
        var value = (long)fields.ReadUnsigned(bytes);
        var unused = 64 - (8 * bytes);
        return isUnsigned ? value : value << unused >> unused;
    }

    private static long ReadLabels(ref FieldReader fields, in ColumnLayout column)
    {
        var value = fields.ReadUnsigned(column.Stored.Length);
        var count = column.Stored.Labels.Count;
        var isValid = column.Stored.Type == FieldType.Enum ? value <= (ulong)count : count == 64 || value >> count == 0;
        return isValid || column.Form == StringForm.Skipped
            ? (long)value
            : throw new InvalidDataException($"the value {value} does not fit {count} labels");
    }

    private void ReadImage(ref FieldReader fields, ReadOnlySpan<byte> present, scoped ReadOnlySpan<byte> diffs, Row row)
    {
        var columns = _layout.Columns;
        var nulls = fields.ReadBytes(((HasAllColumns ? columns.Length : CountBits(present, columns.Length)) + 7) / 8);
        row.Reset(columns.Length);
        for (int i = 0, stored = 0, json = 0; i < columns.Length; i++)
        {
            ref readonly var column = ref columns[i];
            var isDiff = !diffs.IsEmpty && column.Stored.Type == FieldType.Json && IsSet(diffs, json++);
            if (!IsSet(present, i))
            {
                continue;
            }

            _ordinal = i;
            if (IsSet(nulls, stored++))
            {
                row.SetNull(i);
            }
            else
            {
                ReadValue(ref fields, column, isDiff, row, i);
            }
        }
    }

    private void ReadValue(ref FieldReader fields, in ColumnLayout column, bool isDiff, Row row, int slot)
    {
        var stored = column.Stored;
        switch (stored.Type)
        {
            case FieldType.TinyInt:
                row.SetInteger(slot, ReadInteger(ref fields, 1, stored.IsUnsigned));
                break;
            case FieldType.SmallInt:
                row.SetInteger(slot, ReadInteger(ref fields, 2, stored.IsUnsigned));
                break;
            case FieldType.MediumInt:
                row.SetInteger(slot, ReadInteger(ref fields, 3, stored.IsUnsigned));
                break;
            case FieldType.Int:
                row.SetInteger(slot, ReadInteger(ref fields, 4, stored.IsUnsigned));
                break;
            case FieldType.BigInt:
                row.SetInteger(slot, (long)fields.ReadUInt64());
                break;
            case FieldType.Float:
                row.SetDouble(slot, BitConverter.UInt32BitsToSingle(fields.ReadUInt32()));
                break;
            case FieldType.Double:
                row.SetDouble(slot, BitConverter.UInt64BitsToDouble(fields.ReadUInt64()));
                break;
            case FieldType.Decimal:
                row.SetReserved(slot, PackedDecimal.Read(ref fields, stored.Length, stored.Scale, row.Reserve(PackedDecimal.MaxTextBytes)));
                break;
            case FieldType.Bit:
                row.SetInteger(slot, (long)fields.ReadBigEndian((stored.Length + 7) / 8));
                break;
            case FieldType.Enum or FieldType.Set:
                row.SetInteger(slot, ReadLabels(ref fields, column));
                break;
            case FieldType.Year:
                row.SetInteger(slot, fields.ReadByte() is > 0 and var year ? 1900 + year : 0);
                break;
            case FieldType.Date:
                row.SetCivilTime(slot, PackedTime.ReadDate(ref fields));
                break;
            case FieldType.DateTime:
                row.SetCivilTime(slot, PackedTime.ReadDateTime(ref fields, column.Scale));
                break;
            case FieldType.Timestamp:
                row.SetCivilTime(slot, PackedTime.ReadTimestamp(ref fields, column.Scale));
                break;
            case FieldType.Time:
                row.SetInteger(slot, PackedTime.ReadTime(ref fields, column.Scale));
                break;
            case FieldType.OldDateTime:
                row.SetCivilTime(slot, PackedTime.ReadOldDateTime(ref fields, column.Scale));
                break;
            case FieldType.OldTimestamp:
                row.SetCivilTime(slot, PackedTime.ReadOldTimestamp(ref fields, column.Scale));
                break;
            case FieldType.OldTime:
                row.SetInteger(slot, PackedTime.ReadOldTime(ref fields, column.Scale));
                break;
            case FieldType.Json:
                SetJson(Take(_rows, ref fields, (long)fields.ReadUnsigned(stored.Length)), column, isDiff, row, slot);
                break;
            case FieldType.Char or FieldType.VarChar or FieldType.CompressedVarChar:
                SetString(fields.ReadBytes(stored.Length > byte.MaxValue ? fields.ReadUInt16() : fields.ReadByte()), column, row, slot);
                break;
            default:
                SetString(fields.ReadBytes((long)fields.ReadUnsigned(stored.Length)), column, row, slot);
                break;
        }
    }

    private void SetString(ReadOnlySpan<byte> value, in ColumnLayout column, Row row, int slot)
    {
        if (column.Form == StringForm.Skipped)
        {
            return;
        }

        // MariaDB stores a short or incompressible value after a zero byte.
        if (column.Stored.Type is FieldType.CompressedVarChar or FieldType.CompressedBlob && !value.IsEmpty)
        {
            value = value[0] == 0 ? value[1..] : Zlib.Inflate(value, _value).Span;
        }

        if (column.Form == StringForm.Text)
        {
            column.Stored.CharacterSet!.SetText(row, slot, value);
        }
        else if (column.Form == StringForm.Bytes)
        {
            row.SetBytes(slot, value);
        }
        else
        {
            FixedBinary.Set(row, slot, column.Form, value, column.Stored.Length);
        }
    }

    private void SetJson(ReadOnlyMemory<byte> value, in ColumnLayout column, bool isDiff, Row row, int slot)
    {
        if (column.Form == StringForm.Skipped)
        {
            return;
        }

        _value.Release(MaxRetainedBytes);
        if (isDiff)
        {
            var old = _oldJson[slot] ?? throw new InvalidDataException("a partial update lacks the old value; set binlog_row_image=FULL");
            JsonText.Write(JsonDiff.Apply(JsonValue.Parse(old), value), old.Length + value.Length, _value);
        }
        else
        {
            JsonText.Write(JsonValue.Parse(value), value.Length, _value);
            if (_event.Type == EventType.PartialUpdateRows)
            {
                _oldJson[slot] = value;
            }
        }

        row.SetBytes(slot, _value.Written);
    }
}
