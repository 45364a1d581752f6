using System.Text;
using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>
/// Reads the end of a table map, which <c>binlog_row_metadata=FULL</c> adds. Each field lists one property for all columns of the types
/// that have the property. Stateless.
/// </summary>
internal static class OptionalMetadata
{
    private const int MaxCollation = ushort.MaxValue;

    private enum Field : byte
    {
        Signedness = 1,
        DefaultCollation,
        Collations,
        Names,
        SetLabels,
        EnumLabels,
        GeometryTypes,
        Key,
        KeyWithPrefixes,
        DefaultLabelCollation,
        LabelCollations,
    }

    /// <summary>Completes the columns. Returns false if the event lacks their names.</summary>
    /// <exception cref="InvalidDataException">A field is missing, or does not match the columns.</exception>
    public static bool TryApply(FieldReader fields, BinlogColumn[] columns, Collations collations, bool isMariaDb)
    {
        var values = new Dictionary<Field, byte[]>();
        while (!fields.IsEmpty)
        {
            values[(Field)fields.ReadByte()] = fields.ReadPackedBytes().ToArray();
        }

        if (!values.TryGetValue(Field.Names, out var nameBytes))
        {
            return false;
        }

        var names = new FieldReader(nameBytes);
        foreach (var column in columns)
        {
            column.Name = Encoding.UTF8.GetString(names.ReadPackedBytes());
        }

        RequireEnd(names, "names");
        BinlogColumn[] Select(params FieldType[] types) => Array.FindAll(columns, column => types.Contains(column.Type));
        ReadSignedness(
            values.GetValueOrDefault(Field.Signedness, []),
            Select(
                FieldType.TinyInt,
                FieldType.SmallInt,
                FieldType.MediumInt,
                FieldType.Int,
                FieldType.BigInt,
                FieldType.Float,
                FieldType.Double,
                FieldType.Decimal,
                FieldType.Year
            )
        );
        ReadCollations(
            values.GetValueOrDefault(Field.DefaultCollation),
            values.GetValueOrDefault(Field.Collations),
            collations,
            Select(
                FieldType.Char,
                FieldType.VarChar,
                FieldType.Blob,
                FieldType.CompressedVarChar,
                FieldType.CompressedBlob,
                isMariaDb ? FieldType.Geometry : FieldType.Vector
            )
        );
        ReadCollations(
            values.GetValueOrDefault(Field.DefaultLabelCollation),
            values.GetValueOrDefault(Field.LabelCollations),
            collations,
            Select(FieldType.Enum, FieldType.Set)
        );
        ReadLabels(new FieldReader(values.GetValueOrDefault(Field.EnumLabels)), Select(FieldType.Enum));
        ReadLabels(new FieldReader(values.GetValueOrDefault(Field.SetLabels)), Select(FieldType.Set));
        var geometries = new FieldReader(values.GetValueOrDefault(Field.GeometryTypes));
        foreach (var column in Select(FieldType.Geometry))
        {
            column.GeometryType = geometries.ReadPacked(byte.MaxValue, "a geometry type");
        }

        var hasPrefixes = values.TryGetValue(Field.KeyWithPrefixes, out var key);
        ReadKey(new FieldReader(key ?? values.GetValueOrDefault(Field.Key)), hasPrefixes, columns);
        return true;
    }

    private static void ReadSignedness(byte[] bits, BinlogColumn[] columns)
    {
        if (bits.Length != (columns.Length + 7) / 8)
        {
            throw new InvalidDataException($"{columns.Length} numeric columns have {bits.Length} bytes of signedness");
        }

        for (var i = 0; i < columns.Length; i++)
        {
            columns[i].IsUnsigned = (bits[i / 8] & (0x80 >> (i % 8))) != 0;
        }
    }

    /// <summary>The server writes the shorter of two forms: a default with exceptions, or one collation for each column.</summary>
    private static void ReadCollations(byte[]? withDefault, byte[]? listed, Collations collations, BinlogColumn[] columns)
    {
        var fields = new FieldReader(withDefault ?? listed);
        var common = withDefault is null ? null : collations.GetCharacterSet(fields.ReadPacked(MaxCollation, "a collation"));
        foreach (var column in columns)
        {
            column.CharacterSet = common ?? collations.GetCharacterSet(fields.ReadPacked(MaxCollation, "a collation"));
        }

        while (common is not null && columns.Length > 0 && !fields.IsEmpty)
        {
            var column = columns[fields.ReadPacked(columns.Length - 1, "the index of a column")];
            column.CharacterSet = collations.GetCharacterSet(fields.ReadPacked(MaxCollation, "a collation"));
        }

        RequireEnd(fields, "collations");
    }

    private static void ReadLabels(FieldReader fields, BinlogColumn[] columns)
    {
        foreach (var column in columns)
        {
            var labels = new List<string>();
            for (var count = fields.ReadPacked(column.Type == FieldType.Set ? 64 : ushort.MaxValue, "a label count"); count > 0; count--)
            {
                var label = fields.ReadPackedBytes();
                if (column.CharacterSet!.IsSupported)
                {
                    labels.Add(column.CharacterSet.GetString(label));
                }
            }

            column.Labels = labels;
        }

        RequireEnd(fields, "labels");
    }

    private static void ReadKey(FieldReader fields, bool hasPrefixes, BinlogColumn[] columns)
    {
        for (var order = 0; !fields.IsEmpty; order++)
        {
            columns[fields.ReadPacked(columns.Length - 1, "a column of the key")].KeyOrder = order;
            if (hasPrefixes)
            {
                fields.ReadPacked();
            }
        }
    }

    private static void RequireEnd(FieldReader fields, string what)
    {
        if (!fields.IsEmpty)
        {
            throw new InvalidDataException($"the table map has more {what} than columns");
        }
    }
}
