using System.Buffers;
using System.IO.Hashing;
using System.Text;
using Barnabas.Connect.Capture.MySql.Schema;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.MySql.Snapshots;

/// <summary>
/// Stores a key as the server sent it, and selects the rows after a stored key. Only the server compares keys, so every collation
/// works. A stored key is <c>FINGERPRINT:HEX:HEX…</c>, where the fingerprint identifies the key's definition. Immutable.
/// </summary>
internal sealed class KeyRange(TableDefinition table)
{
    private static readonly SearchValues<byte> NumberCharacters = SearchValues.Create("0123456789.e+-"u8);

    private readonly string _fingerprint = XxHash64
        .HashToUInt64(
            Encoding.UTF8.GetBytes(
                string.Join(
                    '\0',
                    table.Key.Select(part =>
                        $"{table.Columns[part.Ordinal].Name} {table.Columns[part.Ordinal].TypeText} "
                        + $"{table.Columns[part.Ordinal].Collation} "
                        + part.IsDescending
                    )
                )
            )
        )
        .ToString("x16");

    /// <summary>Returns the stored form of the key of the result's current row.</summary>
    public string Format(ResultReader row) =>
        $"{_fingerprint}:{string.Join(':', table.Key.Select(part => Convert.ToHexString(row[part.Ordinal])))}";

    /// <summary>Returns the WHERE and ORDER BY clauses. A key of another definition selects all rows.</summary>
    public string CreateClauses(string? afterKey)
    {
        if (table.Key.Length == 0)
        {
            return "";
        }

        var order = $" ORDER BY {string.Join(", ", table.Key.Select(part => GetName(part) + (part.IsDescending ? " DESC" : "")))}";
        if (
            afterKey?.Split(':') is not [var fingerprint, .. var values]
            || fingerprint != _fingerprint
            || values.Length != table.Key.Length
        )
        {
            return order;
        }

        // The servers use an index range for this form, but not for a comparison of rows such as (a, b) > (1, 2).
        var alternatives = new List<string>();
        var equal = "";
        foreach (var (part, value) in table.Key.Zip(values))
        {
            var column = table.Columns[part.Ordinal];
            var literal = CreateLiteral(column, Convert.FromHexString(value));

            // A SET is compared as a signed number unless it is cast.
            var name = column.BaseType == "set" ? $"CAST({GetName(part)} AS UNSIGNED)" : GetName(part);
            alternatives.Add($"({equal}{name} {(part.IsDescending ? '<' : '>')} {literal})");
            equal += $"{name} = {literal} AND ";
        }

        return $" WHERE {string.Join(" OR ", alternatives)}{order}";
    }

    private static string CreateLiteral(ColumnDefinition column, byte[] value)
    {
        var type = column.ToColumn().Type;
        if (
            type
                is ColumnType.Integer
                    or ColumnType.Decimal
                    or ColumnType.Year
                    or ColumnType.Enum
                    or ColumnType.Set
                    or ColumnType.Bit
                    or ColumnType.Float32
                    or ColumnType.Float64
            && !value.AsSpan().ContainsAnyExcept(NumberCharacters)
        )
        {
            var number = Encoding.ASCII.GetString(value);
            return type is ColumnType.Float32 or ColumnType.Float64 && !number.Contains('e') ? number + "e0" : number;
        }

        // A literal in the column's character set needs no conversion, and takes the column's collation.
        return column.CharacterSet is { } set ? $"_{set} X'{Convert.ToHexString(value)}'"
            : type is ColumnType.Binary or ColumnType.Geometry ? $"X'{Convert.ToHexString(value)}'"
            : SqlText.QuoteString(Encoding.UTF8.GetString(value));
    }

    private string GetName(KeyPart part) => SqlText.QuoteName(table.Columns[part.Ordinal].Name);
}
