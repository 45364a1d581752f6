using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats.Canal;

/// <summary>The codes of <c>java.sql.Types</c> that Canal's <c>sqlType</c> shows. Stateless.</summary>
internal static class JdbcTypes
{
    private const int Bit = -7,
        TinyInt = -6,
        BigInt = -5,
        Char = 1,
        Decimal = 3,
        Integer = 4,
        SmallInt = 5,
        Real = 7,
        Double = 8;
    private const int VarChar = 12,
        Boolean = 16,
        Date = 91,
        Time = 92,
        Timestamp = 93,
        Blob = 2004,
        Clob = 2005;

    /// <summary>Returns the code of a value. An unsigned value beyond the signed range has the code of the next wider type.</summary>
    public static int GetCode(Column column, Row row, int slot) =>
        column.Type switch
        {
            ColumnType.Integer => (column.Length, IsBeyondSignedRange(column, row, slot)) switch
            {
                (1, false) => TinyInt,
                (1, true) or (2, false) => SmallInt,
                (2, true) or (3, _) or (4, false) => Integer,
                (4, true) or (_, false) => BigInt,
                _ => Decimal,
            },
            ColumnType.Boolean => Boolean,
            ColumnType.Decimal => Decimal,
            ColumnType.Float32 => Real,
            ColumnType.Float64 => Double,
            ColumnType.Enum => Integer,
            ColumnType.Bit or ColumnType.Set => Bit,
            ColumnType.Date => Date,
            ColumnType.Time or ColumnType.TimeWithZone => Time,
            ColumnType.DateTime or ColumnType.Timestamp => Timestamp,
            ColumnType.Binary or ColumnType.Geometry => Blob,
            ColumnType.Text
                when column.TypeText.StartsWith("char(", StringComparison.Ordinal)
                    || column.TypeText.StartsWith("character(", StringComparison.Ordinal) => Char,
            ColumnType.Text when column.TypeText is "tinytext" or "text" or "mediumtext" or "longtext" => Clob,
            _ => VarChar,
        };

    private static bool IsBeyondSignedRange(Column column, Row row, int slot) =>
        column.IsUnsigned && row.GetKind(slot) == ValueKind.Integer && (ulong)row.GetInteger(slot) >> (8 * column.Length - 1) != 0;
}
