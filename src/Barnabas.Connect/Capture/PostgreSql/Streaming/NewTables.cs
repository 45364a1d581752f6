using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.PostgreSql.Streaming;

/// <summary>
/// Decides whether a table that appears under a name may be published. It may have replaced a table with an exclusion, or may have had an
/// excluded name or parent between two listings. Owned by the lock of <see cref="KnownNames"/>.
/// </summary>
internal sealed class NewTables
{
    private readonly TableFilter _filter;
    private readonly HashSet<(string Table, string Oid)> _accepted;
    private readonly HashSet<string> _oids;
    private readonly Dictionary<uint, CatalogTable> _origins = [];

    public NewTables(TableFilter filter, IReadOnlyDictionary<string, byte[]> state)
    {
        _filter = filter;
        _accepted = [.. KnownTables.ReadOids(state)];
        _oids = [.. _accepted.Select(entry => entry.Oid)];
    }

    /// <summary>Returns true for a table that has not been accepted under its name.</summary>
    public bool Contains(CatalogTable table) => !table.IsPartition && !_accepted.Contains((SqlText.Quote(table.Name), $"{table.Oid}"));

    /// <summary>Notes the definition of a table that has an exclusion.</summary>
    public void AddOrigin(CatalogTable table) => _origins[table.Oid] = table;

    /// <summary>Verifies a new table.</summary>
    /// <param name="table">The table.</param>
    /// <param name="predecessors">The columns of the other tables that have had its name and an exclusion.</param>
    /// <exception cref="ConnectException">The table may have excluded values.</exception>
    public void Accept(CatalogTable table, IEnumerable<List<string>> predecessors)
    {
        List<string> columns = [.. table.Columns.Select(column => column.Name)];
        foreach (List<string> previous in predecessors)
        {
            UncertainExclusion.Compare(_filter, table.Name, previous, columns);
        }

        foreach (CatalogColumn column in _oids.Contains($"{table.Oid}") ? [] : table.Columns.Where(column => column.IsAltered))
        {
            if (_filter.FindEntry(table.Name, column.Name) is null && FindEntry(columns, column.Name) is { } entry)
            {
                throw UncertainExclusion.CreateError(entry, table.Name, [column.Name]);
            }
        }

        _accepted.Add((SqlText.Quote(table.Name), $"{table.Oid}"));
        _oids.Add($"{table.Oid}");
    }

    private static bool Names(NamePattern entry, string column) =>
        entry.IsLiteral ? entry.Text.EndsWith($".{column}", StringComparison.OrdinalIgnoreCase) : entry.Mentions(column);

    /// <summary>Returns the entry that excludes the column in a table of the same shape, or that names it and has lost its table.</summary>
    private NamePattern? FindEntry(List<string> columns, string column) =>
        _origins.Values
            .Where(origin => origin.Columns.Any(other => other.Name == column) && origin.Columns.All(other => columns.Contains(other.Name)))
            .Select(origin => _filter.FindEntry(origin.Name, column)).FirstOrDefault(entry => entry is not null)
        ?? _filter.ExcludedColumns.FirstOrDefault(entry => Names(entry, column) && !_origins.Values.Any(
            origin => origin.Columns.Any(other => Matches(entry, origin.Name, other.Name))));

    private bool Matches(NamePattern entry, TableName table, string column) =>
        _filter.GetFormerNames(table, column).Prepend($"{table}.{column}").Any(entry.IsMatch);
}
