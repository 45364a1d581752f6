using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.Config;

/// <summary>Selects tables and columns by the lists of patterns in the settings. A source caches the results. Immutable.</summary>
/// <param name="tables">Patterns over <c>schema.table</c>.</param>
/// <param name="excludedTables">Patterns over <c>schema.table</c>, which take precedence.</param>
/// <param name="excludedColumns">Patterns over <c>schema.table.column</c>.</param>
internal sealed class TableFilter(string tables, string? excludedTables = null, string? excludedColumns = null)
{
    private FormerNames? _formerNames;

    public IReadOnlyList<NamePattern> Included { get; } = Parse("tables", tables);

    public IReadOnlyList<NamePattern> ExcludedTables { get; } = Parse("tables.exclude", excludedTables);

    public IReadOnlyList<NamePattern> ExcludedColumns { get; } = Parse("columns.exclude", excludedColumns);

    /// <summary>Returns a filter that also excludes a column if it excludes one of the column's former names.</summary>
    public TableFilter Following(FormerNames names)
    {
        var filter = (TableFilter)MemberwiseClone();
        filter._formerNames = names;
        return filter;
    }

    /// <summary>
    /// Returns true if the table is selected. Only a literal name selects the working table of a schema change tool. The source itself
    /// omits the system schemas of its database.
    /// </summary>
    public bool Includes(TableName table)
    {
        var name = table.ToString();
        return Included.Any(pattern => pattern.IsMatch(name) && (pattern.IsLiteral || !WorkingTables.Contains(table)))
            && !ExcludesTable(table);
    }

    /// <summary>Returns true if the patterns match a table whose rows are omitted only because it is a working table.</summary>
    public bool OmitsWorkingTable(TableName table) => !Includes(table) && Matches(Included, table.ToString()) && !ExcludesTable(table);

    public bool ExcludesTable(TableName table) => Matches(ExcludedTables, table.ToString());

    public bool ExcludesColumn(TableName table, string column) =>
        Matches(ExcludedColumns, $"{table}.{column}")
        || _formerNames?.Excludes(table, column, name => Matches(ExcludedColumns, name)) == true;

    /// <summary>Returns the entry that excludes a column by its current or a former name, or null.</summary>
    public NamePattern? FindEntry(TableName table, string column) =>
        ExcludedColumns.FirstOrDefault(pattern =>
            pattern.IsMatch($"{table}.{column}") || GetFormerNames(table, column).Any(pattern.IsMatch)
        );

    public IEnumerable<string> GetFormerNames(TableName table, string column) => _formerNames?.GetNames(table, column) ?? [];

    private static bool Matches(IReadOnlyList<NamePattern> patterns, string name) => patterns.Any(pattern => pattern.IsMatch(name));

    private static NamePattern[] Parse(string key, string? list) =>
        [.. NamePattern.SplitList(list).Select(text => new NamePattern(key, text))];
}
