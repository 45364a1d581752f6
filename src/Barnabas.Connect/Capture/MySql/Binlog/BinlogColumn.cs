using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>A column as a table map describes it. Immutable once <see cref="TableMap.ReadColumns"/> has returned it.</summary>
internal sealed class BinlogColumn
{
    public string Name { get; set; } = "";

    public FieldType Type { get; init; }

    /// <summary>
    /// The maximum bytes of CHAR and VARCHAR, the bits of BIT, the precision of DECIMAL, the bytes of ENUM and SET, or the bytes of the
    /// length that precedes a BLOB, JSON, geometry or vector.
    /// </summary>
    public int Length { get; init; }

    /// <summary>The fractional digits of DECIMAL and of the time types.</summary>
    public int Scale { get; init; }

    public bool IsNullable { get; set; }

    public bool IsUnsigned { get; set; }

    /// <summary>The character set of a string type, ENUM or SET. Otherwise null.</summary>
    public CharacterSet? CharacterSet { get; set; }

    /// <summary>The labels of ENUM and SET. Empty if their character set is not supported.</summary>
    public IReadOnlyList<string> Labels { get; set; } = [];

    /// <summary>The subtype of a geometry, from 0 for GEOMETRY to 7 for GEOMETRYCOLLECTION.</summary>
    public int GeometryType { get; set; }

    /// <summary>The position in the primary key, from 0. It is -1 for a column outside the key.</summary>
    public int KeyOrder { get; set; } = -1;

    /// <summary>Returns the ordinals of the primary key's columns, in key order.</summary>
    public static int[] GetKey(BinlogColumn[] columns) =>
        [.. Enumerable.Range(0, columns.Length).Where(i => columns[i].KeyOrder >= 0).OrderBy(i => columns[i].KeyOrder)];

    /// <summary>Describes the column for the formats. The binlog lacks display widths, and shows MariaDB's UUID as BINARY(16).</summary>
    public Column ToColumn()
    {
        var isBinary = CharacterSet?.IsBinary ?? true;
        var text = isBinary ? ColumnType.Binary : ColumnType.Text;
        var characters = Length / (CharacterSet?.MaxBytes ?? 1);
        var fraction = Scale > 0 ? $"({Scale})" : "";
        var (type, typeText, length) = Type switch
        {
            FieldType.TinyInt => (ColumnType.Integer, "tinyint", 1),
            FieldType.SmallInt => (ColumnType.Integer, "smallint", 2),
            FieldType.MediumInt => (ColumnType.Integer, "mediumint", 3),
            FieldType.Int => (ColumnType.Integer, "int", 4),
            FieldType.BigInt => (ColumnType.Integer, "bigint", 8),
            FieldType.Float => (ColumnType.Float32, "float", 0),
            FieldType.Double => (ColumnType.Float64, "double", 0),
            FieldType.Decimal => (ColumnType.Decimal, $"decimal({Length},{Scale})", Length),
            FieldType.Bit => (ColumnType.Bit, $"bit({Length})", Length),
            FieldType.Year => (ColumnType.Year, "year", 0),
            FieldType.Date => (ColumnType.Date, "date", 0),
            FieldType.Time or FieldType.OldTime => (ColumnType.Time, $"time{fraction}", 0),
            FieldType.DateTime or FieldType.OldDateTime => (ColumnType.DateTime, $"datetime{fraction}", 0),
            FieldType.Timestamp or FieldType.OldTimestamp => (ColumnType.Timestamp, $"timestamp{fraction}", 0),
            FieldType.Char => (text, $"{(isBinary ? "binary" : "char")}({characters})", 0),
            FieldType.VarChar => (text, $"{(isBinary ? "varbinary" : "varchar")}({characters})", 0),

            // The length of a compressed column includes its header byte.
            FieldType.CompressedVarChar => (text, $"{(isBinary ? "varbinary" : "varchar")}({(Length - 1) / CharacterSet!.MaxBytes})", 0),
            FieldType.Blob or FieldType.CompressedBlob => (
                text,
                Length switch
                {
                    1 => "tiny",
                    3 => "medium",
                    4 => "long",
                    _ => "",
                } + (isBinary ? "blob" : "text"),
                0
            ),
            FieldType.Enum => (ColumnType.Enum, $"enum({JoinLabels()})", 0),
            FieldType.Set => (ColumnType.Set, $"set({JoinLabels()})", 0),
            FieldType.Json => (ColumnType.Json, "json", 0),
            FieldType.Vector => (ColumnType.Binary, "vector", 0),
            _ => (ColumnType.Geometry, GetGeometryName(), 0),
        };
        var isUnsigned = IsUnsigned && Type != FieldType.Year;
        return new Column(Name, type)
        {
            TypeText = isUnsigned ? $"{typeText} unsigned" : typeText,
            IsUnsigned = isUnsigned,
            IsNullable = IsNullable,
            Length = length,
            Scale = Scale,
            Labels = Labels,
        };
    }

    private string JoinLabels() => string.Join(',', Labels.Select(label => $"'{label.Replace("'", "''", StringComparison.Ordinal)}'"));

    private string GetGeometryName() =>
        GeometryType switch
        {
            1 => "point",
            2 => "linestring",
            3 => "polygon",
            4 => "multipoint",
            5 => "multilinestring",
            6 => "multipolygon",
            7 => "geometrycollection",
            _ => "geometry",
        };
}
