using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.PostgreSql.Streaming;

/// <summary>
/// Decides whether a table that appears under a name may be published. It may have replaced a table with an exclusion, or may have had an
/// excluded name, column name or parent between two listings. Owned by the lock of <see cref="KnownNames"/>.
/// </summary>
internal sealed class NewTables
{
    private readonly TableFilter _filter;
    private readonly HashSet<(TableName Table, uint Oid)> _accepted;
    private readonly HashSet<uint> _oids;
    private readonly Dictionary<uint, CatalogTable> _origins = [];

    public NewTables(TableFilter filter, CatalogImage image)
    {
        _filter = filter;
        _accepted = [.. image.Tables.Select(entry => (entry.Key, entry.Value.Oid))];
        _oids = [.. _accepted.Select(entry => entry.Oid)];
    }

    /// <summary>Returns true for a table that has not been accepted under its name.</summary>
    public bool Contains(CatalogTable table) => !table.IsPartition && !_accepted.Contains((table.Name, table.Oid));

    /// <summary>Notes the definition of a table that has an exclusion.</summary>
    public void AddOrigin(CatalogTable table) => _origins[table.Oid] = table;

    /// <summary>Verifies a new table.</summary>
    /// <param name="table">The table.</param>
    /// <param name="predecessors">The columns of the other tables that have had its name and an exclusion, newest first.</param>
    /// <exception cref="ConnectException">The table may have excluded values.</exception>
    public void Accept(CatalogTable table, IEnumerable<List<string>> predecessors)
    {
        List<string> columns = [.. table.Columns.Select(column => column.Name)];
        foreach ((int index, List<string> previous) in predecessors.Index())
        {
            UncertainExclusion.Compare(_filter, table.Name, previous, columns, isSuperseded: index > 0);
        }

        foreach (CatalogColumn column in _oids.Contains(table.Oid) ? [] : table.Columns.Where(column => column.IsAltered))
        {
            IEnumerable<ColumnRule?> rules = FindRules(table.Name, columns, column.Name).Concat(FindDisplacedRules(table, column));
            if (rules.FirstOrDefault(rule => _filter.Reveals(table.Name, column.Name, rule)) is { } entry)
            {
                throw UncertainExclusion.CreateError(entry, table.Name, [column.Name]);
            }
        }

        // An entry that was written for this table may have lost its column.
        foreach (ColumnRule rule in _oids.Contains(table.Oid) ? [] : _filter.Rules.Where(rule => rule.Mentions(table.Name.Name)))
        {
            List<string> changed =
            [
                .. from column in table.Columns
                where column.IsAlteredByStatement && _filter.Reveals(table.Name, column.Name, rule)
                select column.Name,
            ];
            if (changed.Count > 0 && IsUnused(rule))
            {
                throw UncertainExclusion.CreateError(rule, table.Name, changed);
            }
        }

        _accepted.Add((table.Name, table.Oid));
        _oids.Add(table.Oid);
    }

    private static bool Names(NamePattern entry, string column) =>
        entry.IsLiteral ? entry.Text.EndsWith($".{column}", StringComparison.OrdinalIgnoreCase) : entry.Mentions(column);

    /// <summary>Returns the rules that hide the column in a table of the same shape, or that name it and have lost their table.</summary>
    private IEnumerable<ColumnRule?> FindRules(TableName table, List<string> columns, string column) =>
        _origins
            .Values.Where(origin =>
                origin.Columns.Any(other => other.Name == column) && origin.Columns.All(other => columns.Contains(other.Name))
            )
            .Select(origin => _filter.FindInheritedRule(origin.Name, column, table))
            .Concat(_filter.Rules.Where(rule => Names(rule.Pattern!, column) && IsUnused(rule)));

    /// <summary>
    /// Returns the rules that hide the column with the same position and type in another table. The new table must lack that name, and
    /// have all published columns of the other table. If the new table never had another name or parent, the entry must match its name.
    /// </summary>
    private IEnumerable<ColumnRule?> FindDisplacedRules(CatalogTable table, CatalogColumn column)
    {
        bool Has(string name) => table.Columns.Any(other => other.Name == name);
        return from origin in _origins.Values
            where
                column.IsAlteredLater
                && origin.Columns.All(other =>
                    other.Name != column.Name && (Has(other.Name) || _filter.FindRule(origin.Name, other.Name) is not null)
                )
            from pair in origin.Columns.Zip(table.Columns)
            where pair.Second == column && pair.First.Type == column.Type && !Has(pair.First.Name)
            let name = table.Columns.All(other => other.IsAltered) ? origin.Name : table.Name
            where
                _filter.FindEntry(name, pair.First.Name) is not null
                || _filter.FindInheritedRule(origin.Name, pair.First.Name, table.Name) is not null
            select _filter.FindInheritedRule(name, pair.First.Name, table.Name);
    }

    private bool IsUnused(ColumnRule entry) =>
        !_origins.Values.Any(origin => origin.Columns.Any(column => Matches(entry, origin.Name, column.Name)));

    private bool Matches(ColumnRule entry, TableName table, string column) =>
        _filter.GetFormerNames(table, column).Prepend($"{table}.{column}").Any(entry.IsMatch);
}
