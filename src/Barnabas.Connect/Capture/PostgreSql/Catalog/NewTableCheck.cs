using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.PostgreSql.Catalog;

/// <summary>
/// Decides whether a table that appears under a name may be published. It may have replaced a table with an exclusion, or may have had an
/// excluded name, column name or parent between two listings. Owned by one call.
/// </summary>
/// <param name="filter">The filter that follows former names.</param>
/// <param name="origins">The definitions of the tables that have an exclusion.</param>
internal sealed class NewTableCheck(TableFilter filter, IReadOnlyCollection<CatalogTable> origins)
{
    /// <summary>Verifies a table that has not been published under its name.</summary>
    /// <param name="table">The table.</param>
    /// <param name="isRenamed">True if the table has been published under another name, so that its history is known.</param>
    /// <param name="predecessors">The columns of the other tables that have had its name and an exclusion, newest first.</param>
    /// <exception cref="ConnectException">The table may have excluded values.</exception>
    public void Verify(CatalogTable table, bool isRenamed, IEnumerable<List<string>> predecessors)
    {
        List<string> columns = [.. table.Columns.Select(column => column.Name)];
        foreach ((int index, List<string> previous) in predecessors.Index())
        {
            UncertainExclusion.Compare(filter, table.Name, previous, columns, isSuperseded: index > 0);
        }

        foreach (CatalogColumn column in isRenamed ? [] : table.Columns.Where(column => column.IsAltered))
        {
            IEnumerable<ColumnRule?> rules = FindRules(table.Name, columns, column.Name).Concat(FindDisplacedRules(table, column));
            if (rules.FirstOrDefault(rule => filter.Reveals(table.Name, column.Name, rule)) is { } entry)
            {
                throw UncertainExclusion.CreateError(entry, table.Name, [column.Name]);
            }
        }

        // An entry that was written for this table may have lost its column.
        foreach (ColumnRule rule in isRenamed ? [] : filter.Rules.Where(rule => rule.Mentions(table.Name.Name)))
        {
            List<string> changed =
            [
                .. from column in table.Columns
                where column.IsAlteredByStatement && filter.Reveals(table.Name, column.Name, rule)
                select column.Name,
            ];
            if (changed.Count > 0 && IsUnused(rule))
            {
                throw UncertainExclusion.CreateError(rule, table.Name, changed);
            }
        }
    }

    private static bool Names(NamePattern entry, string column) =>
        entry.IsLiteral ? entry.Text.EndsWith($".{column}", StringComparison.OrdinalIgnoreCase) : entry.Mentions(column);

    /// <summary>Returns the rules that hide the column in a table of the same shape, or that name it and have lost their table.</summary>
    private IEnumerable<ColumnRule?> FindRules(TableName table, List<string> columns, string column) =>
        origins
            .Where(origin => origin.Columns.Any(other => other.Name == column) && origin.Columns.All(other => columns.Contains(other.Name)))
            .Select(origin => filter.FindInheritedRule(origin.Name, column, table))
            .Concat(filter.Rules.Where(rule => Names(rule.Pattern!, column) && IsUnused(rule)));

    /// <summary>
    /// Returns the rules that hide the column with the same position and type in another table. The new table must lack that name, and
    /// have all published columns of the other table. If the new table never had another name or parent, the entry must match its name.
    /// </summary>
    private IEnumerable<ColumnRule?> FindDisplacedRules(CatalogTable table, CatalogColumn column)
    {
        bool Has(string name) => table.Columns.Any(other => other.Name == name);
        return from origin in origins
            where
                column.IsAlteredLater
                && origin.Columns.All(other =>
                    other.Name != column.Name && (Has(other.Name) || filter.FindRule(origin.Name, other.Name) is not null)
                )
            from pair in origin.Columns.Zip(table.Columns)
            where pair.Second == column && pair.First.Type == column.Type && !Has(pair.First.Name)
            let name = table.Columns.All(other => other.IsAltered) ? origin.Name : table.Name
            where
                filter.FindEntry(name, pair.First.Name) is not null
                || filter.FindInheritedRule(origin.Name, pair.First.Name, table.Name) is not null
            select filter.FindInheritedRule(name, pair.First.Name, table.Name);
    }

    private bool IsUnused(ColumnRule entry) =>
        !origins.Any(origin => origin.Columns.Any(column => Matches(entry, origin.Name, column.Name)));

    private bool Matches(ColumnRule entry, TableName table, string column) =>
        filter.GetFormerNames(table, column).Prepend($"{table}.{column}").Any(entry.IsMatch);
}
