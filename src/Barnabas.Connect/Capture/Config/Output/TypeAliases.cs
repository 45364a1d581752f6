using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.Config.Output;

/// <summary>
/// The columns that were declared as BOOLEAN, REAL, INTEGER UNSIGNED or JSON. MySQL and MariaDB keep only the type for which such an alias
/// stands, whereas Debezium sees the alias in streamed DDL. Immutable.
/// </summary>
internal sealed class TypeAliases(params (string Key, NamePattern Pattern)[] entries)
{
    public const string BooleanKey = "columns.boolean",
        FloatKey = "columns.float",
        Int32Key = "columns.int32",
        JsonKey = "columns.json";

    public static IReadOnlyList<string> Keys { get; } = [BooleanKey, FloatKey, Int32Key, JsonKey];

    public static TypeAliases Read(SettingValues values) =>
        new([.. from key in Keys from text in NamePattern.SplitList(values.Find(key)) select (key, new NamePattern(key, text))]);

    /// <summary>Returns the table with the declared types. Its rows have the same representation.</summary>
    public Table Apply(Table table)
    {
        Column Resolve(Column column) => entries.Aggregate(column, (result, entry) => Convert(entry, table.Name, column) ?? result);
        return entries.Length == 0 ? table : new Table(table.Name, Array.ConvertAll(table.Columns, Resolve), table.Key);
    }

    public IEnumerable<Finding> FindUnusedEntries(IReadOnlyList<Table> tables) =>
        from entry in entries
        where !tables.Any(table => table.Columns.Any(column => Convert(entry, table.Name, column) is not null))
        select new Finding(
            IsError: false,
            $"the entry {entry.Pattern.Text} of {entry.Key} matches no captured column of a suitable type; write DATABASE.TABLE.COLUMN"
        );

    private static Column? Convert((string Key, NamePattern Pattern) entry, TableName table, Column column) =>
        (entry.Key, column) switch
        {
            _ when !entry.Pattern.IsMatch($"{table}.{column.Name}") => null,

            // An expression for a whole database must not reduce its other small numbers to true.
            (BooleanKey, { Type: ColumnType.Integer, Length: 1 })
                when entry.Pattern.IsLiteral || column.TypeText.StartsWith("tinyint(1)", StringComparison.Ordinal) => column with
            {
                Type = ColumnType.Boolean,
            },
            (FloatKey, { Type: ColumnType.Float32 or ColumnType.Float64 }) => column with { Type = ColumnType.Float32, TypeText = "float" },
            (Int32Key, { Type: ColumnType.Integer, Length: 4, IsUnsigned: true }) => column with { IsUnsigned = false },
            (JsonKey, { Type: ColumnType.Json } or { TypeText: "longtext" }) => column with { Type = ColumnType.Json, TypeText = "json" },
            _ => null,
        };
}
