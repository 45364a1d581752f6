using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>Pairs the stored form of each column with the description under which the capture publishes it. Immutable.</summary>
internal sealed class RowLayout
{
    /// <summary>Creates the layout for one version of a table.</summary>
    /// <param name="stored">The columns of the table map.</param>
    /// <param name="table">
    /// The results of <see cref="BinlogColumn.ToColumn"/>, in the same order. Fewer columns omit the last stored ones. A column may have
    /// four changes that the binlog cannot show: it is excluded, BINARY(16) is a <see cref="ColumnType.Uuid"/>, BINARY(4) or BINARY(16) is
    /// the <see cref="ColumnType.Text"/> of an IP address, or an old time type has a scale.
    /// </param>
    /// <exception cref="BinlogException">A required column has an unsupported character set.</exception>
    public RowLayout(BinlogColumn[] stored, Table table)
    {
        Table = table;
        Columns = new ColumnLayout[stored.Length];
        for (var i = 0; i < stored.Length; i++)
        {
            var source = stored[i];
            var column = i < table.Columns.Length ? table.Columns[i] : null;
            var isSkipped = column is null || (column.IsExcluded && !table.Key.Contains(i));
            if (!isSkipped && source.CharacterSet is { IsSupported: false } unsupported)
            {
                throw new BinlogException(
                    $"column {source.Name} of {table.Name} has the unsupported {unsupported.Description}; convert the column to utf8mb4, "
                        + "or add it to columns.exclude"
                );
            }

            var form = isSkipped ? StringForm.Skipped : GetStringForm(source, column!);
            var isOld = source.Type is FieldType.OldTime or FieldType.OldDateTime or FieldType.OldTimestamp;
            Columns[i] = new ColumnLayout(source, form, isOld ? Math.Clamp(column?.Scale ?? 0, 0, 6) : source.Scale);
            JsonColumns += source.Type == FieldType.Json ? 1 : 0;
        }
    }

    public Table Table { get; }

    public ColumnLayout[] Columns { get; }

    public int JsonColumns { get; }

    private static StringForm GetStringForm(BinlogColumn source, Column column)
    {
        if (source.CharacterSet is { IsBinary: false })
        {
            return StringForm.Text;
        }

        if (source.Type != FieldType.Char)
        {
            return StringForm.Bytes;
        }

        return (column.Type, source.Length) switch
        {
            (ColumnType.Uuid, 16) => StringForm.Uuid,
            (ColumnType.Text, 4 or 16) => StringForm.Address,
            _ => StringForm.Padded,
        };
    }
}

/// <summary>How to decode one column.</summary>
internal readonly record struct ColumnLayout(BinlogColumn Stored, StringForm Form, int Scale);

/// <summary>What the bytes of a value with a length become.</summary>
internal enum StringForm : byte
{
    Bytes,
    Text,

    /// <summary>BINARY(n), whose trailing zeros the binlog omits.</summary>
    Padded,

    Uuid,
    Address,

    /// <summary>The value stays absent.</summary>
    Skipped,
}
