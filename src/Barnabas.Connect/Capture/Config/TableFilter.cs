using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.Config;

/// <summary>Selects tables and columns by the lists of patterns in the settings. A source caches the results. Immutable.</summary>
/// <param name="tables">Patterns over <c>schema.table</c>.</param>
/// <param name="excludedTables">Patterns over <c>schema.table</c>, which take precedence.</param>
/// <param name="excludedColumns">Patterns over <c>schema.table.column</c>.</param>
internal sealed class TableFilter(string tables, string? excludedTables = null, string? excludedColumns = null)
{
    private readonly NamePattern[] _excludedTables = Parse("tables.exclude", excludedTables);

    public IReadOnlyList<NamePattern> Included { get; } = Parse("tables", tables);

    public IReadOnlyList<NamePattern> ExcludedColumns { get; } = Parse("columns.exclude", excludedColumns);

    /// <summary>Returns true if the table is selected. The source itself omits the system schemas of its database.</summary>
    public bool Includes(TableName table) => Matches(Included, table.ToString()) && !Matches(_excludedTables, table.ToString());

    public bool ExcludesColumn(TableName table, string column) => Matches(ExcludedColumns, $"{table}.{column}");

    private static bool Matches(IReadOnlyList<NamePattern> patterns, string name) => patterns.Any(pattern => pattern.IsMatch(name));

    private static NamePattern[] Parse(string key, string? list) =>
        [.. NamePattern.SplitList(list).Select(text => new NamePattern(key, text))];
}
