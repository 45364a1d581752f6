using System.Collections.Immutable;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.PostgreSql.Catalog;

/// <summary>
/// Derives the former names of tables and columns from the image's histories, so that no schema change ends an exclusion. Thread-safe: the
/// tracker's lock owns all state.
/// </summary>
/// <remarks>
/// It reacts to every definition that is read, and not only to a changed listing. A snapshot or a Relation message can show a name before
/// any listing does, or long after it.
/// </remarks>
internal sealed class Exclusions
{
    private readonly CatalogTracker _tracker;
    private readonly FormerNames _former;
    private readonly HashSet<(uint Oid, TableName Name)> _partitions = [];
    private readonly Dictionary<uint, CatalogTable> _origins = [];

    // The tables that may be published, with their names. It is null if no table needs a verification.
    private readonly HashSet<(uint Oid, TableName Name)>? _verified;

    /// <param name="filter">The settings.</param>
    /// <param name="tracker">Holds the histories.</param>
    /// <param name="isResumed">False before the first start, when no table has a past that the capture must follow.</param>
    public Exclusions(TableFilter filter, CatalogTracker tracker, bool isResumed)
    {
        (_tracker, _former) = (tracker, tracker.FormerNames);
        Filter = filter.Following(_former);
        _verified = isResumed && filter.HidesColumns ? [.. tracker.Image.Tables.Select(entry => (entry.Value.Oid, entry.Key))] : null;
    }

    /// <summary>The filter that follows the names.</summary>
    public TableFilter Filter { get; }

    private ImmutableDictionary<uint, NameHistory> Histories => _tracker.Image.Names;

    /// <summary>Returns true if an exclusion may refer to a table, which must then be observed even if it is not selected.</summary>
    public bool IsMentioned(uint oid, TableName name) =>
        Filter.HidesColumns
        && (
            Histories.ContainsKey(oid)
            || Filter.Rules.Any(rule => rule.Pattern!.Text.Contains(name.Name, StringComparison.OrdinalIgnoreCase))
        );

    /// <summary>Applies the current definition of a table.</summary>
    public void Observe(CatalogTable table)
    {
        lock (_tracker.Lock)
        {
            table.Ancestors.ToList().ForEach(ancestor => _former.Inherit(table.Name, ancestor));

            // An attached table brings its rows, and a detached partition takes those of its table.
            table.Partitions.ToList().ForEach(partition => InheritFromPartition(table, partition));
            InheritTableNames(table.Oid, table.Name);

            // No entry of columns.include matches a partition, which must therefore be known as a part of its table.
            if (
                Filter.IncludedColumns.Count > 0
                || Histories.ContainsKey(table.Oid)
                || table.Columns.Any(column => Filter.FindRule(table.Name, column.Name) is not null)
            )
            {
                AddNames(table.Oid, table.Name, table.Columns);

                // The others get the name together with their columns, because the stream may store the image while those are read.
                foreach (Partition partition in table.Partitions.Where(partition => IsNumbered(partition, table)))
                {
                    AddNames(partition.Oid, table.Name, []);
                }

                InheritColumnNames(table.Oid, table.Name, [.. table.Columns.Select(column => column.Name)]);
                _origins[table.Oid] = table;
            }
        }
    }

    /// <summary>Returns the partitions of an observed table whose column numbers, which may differ from the table's, are needed.</summary>
    public List<uint> FindUnnumbered(CatalogTable table) =>
        [
            .. from partition in table.Partitions
            where (Histories.ContainsKey(table.Oid) || Histories.ContainsKey(partition.Oid)) && !IsNumbered(partition, table)
            select partition.Oid,
        ];

    /// <summary>Adds to the history of a table, or of a partition, whose renames must be followed after it is detached.</summary>
    public void AddNames(uint oid, TableName table, IEnumerable<CatalogColumn> columns) =>
        _tracker.Update(image => image.WithNames(oid, table, columns));

    /// <summary>Applies a Relation message, which may have names that the catalog no longer has.</summary>
    /// <param name="oid">The table.</param>
    /// <param name="name">Its name in the message.</param>
    /// <param name="columns">The columns of the message.</param>
    /// <param name="current">Its current definition, or null.</param>
    public void Observe(uint oid, TableName name, string[] columns, CatalogTable? current)
    {
        lock (_tracker.Lock)
        {
            string[] excluded = Array.FindAll(columns, column => Filter.FindRule(name, column) is not null);
            if (excluded.Length == 0 && !Histories.ContainsKey(oid))
            {
                return;
            }

            InheritTableNames(oid, name);
            AddNames(oid, name, current?.Columns ?? []);
            InheritColumnNames(oid, name, columns);

            // An excluded column that no listing has seen may be any column that the message lacks.
            foreach (string unseen in excluded.Except(Histories[oid].Columns.Select(column => column.Name)))
            {
                foreach (string later in current?.Columns.Select(column => column.Name).Except(columns) ?? [])
                {
                    _former.RenameColumn(name, unseen, later);
                }
            }
        }
    }

    /// <summary>Returns true if <see cref="Verify"/> has not yet accepted a table under its name.</summary>
    public bool IsNew(CatalogTable table)
    {
        lock (_tracker.Lock)
        {
            return !table.IsPartition && _verified?.Contains((table.Oid, table.Name)) == false;
        }
    }

    /// <summary>Verifies that the rows of an observed table may be published.</summary>
    /// <exception cref="ConnectException">The table may have excluded values under a name that the capture cannot follow.</exception>
    public void Verify(CatalogTable table)
    {
        lock (_tracker.Lock)
        {
            if (IsNew(table))
            {
                HashSet<uint> own = [table.Oid, .. table.Partitions.Select(partition => partition.Oid)];
                new NewTableCheck(Filter, _origins.Values).Verify(
                    table,
                    isRenamed: _verified!.Any(other => other.Oid == table.Oid),
                    from entry in Histories
                    where entry.Value.Tables.Contains(table.Name) && entry.Value.Columns.Length > 0 && !own.Contains(entry.Key)
                    orderby entry.Key descending
                    select entry.Value.LatestColumns
                );
                _verified!.Add((table.Oid, table.Name));
            }
        }
    }

    private bool IsNumbered(Partition partition, CatalogTable table) =>
        Histories.GetValueOrDefault(partition.Oid) is { } history
        && table.Columns.All(column => history.Columns.Any(known => known.Name == column.Name));

    private void InheritFromPartition(CatalogTable table, Partition partition)
    {
        if (Histories.GetValueOrDefault(partition.Oid) is { } entry && !entry.Tables.Contains(table.Name))
        {
            InheritTableNames(partition.Oid, table.Name);
            InheritColumnNames(partition.Oid, table.Name, [.. table.Columns.Select(column => column.Name)]);
        }

        if (
            _partitions.Add((partition.Oid, partition.Name))
            && table.Columns.Any(column => Filter.Reveals(table.Name, column.Name, Filter.FindEntry(partition.Name, column.Name)))
        )
        {
            _former.Inherit(table.Name, partition.Name);
        }
    }

    // The stream may be behind the catalog, and an entry may have either name. Each name therefore inherits from all others.
    private void InheritTableNames(uint oid, TableName name)
    {
        foreach (TableName other in Histories.GetValueOrDefault(oid)?.Tables.Where(other => other != name) ?? [])
        {
            _former.Inherit(name, other);
        }
    }

    private void InheritColumnNames(uint oid, TableName table, string[] columns)
    {
        ImmutableArray<(int Number, string Name)> known = Histories[oid].Columns;
        string[] unseen = [.. columns.Except(known.Select(column => column.Name))];
        foreach (IGrouping<int, string> history in known.GroupBy(column => column.Number, column => column.Name))
        {
            // A rename passes on all former names. The last name collects them on the way forward, and the others on the way back.
            string[] path = [.. history, .. history.Reverse().Skip(1)];
            foreach ((string from, string to) in path.Zip(path.Skip(1)))
            {
                _former.RenameColumn(table, from, to);
            }

            // A name that no listing has seen may belong to any column that is missing, or whose name another column has had.
            bool IsIdentified(string name) => columns.Contains(name) && known.Count(column => column.Name == name) == 1;
            foreach (string name in unseen.Length == 0 || history.Any(IsIdentified) ? [] : unseen)
            {
                _former.RenameColumn(table, history.Last(), name);
            }
        }
    }
}
