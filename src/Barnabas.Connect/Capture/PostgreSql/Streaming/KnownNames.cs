using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.PostgreSql.Streaming;

/// <summary>
/// Derives the former names of tables and columns, so that no schema change ends an exclusion. The stream has no DDL, but a table keeps
/// its OID and a column its number. An entry therefore lists every name of a table with excluded columns, in order. Thread-safe.
/// </summary>
internal sealed class KnownNames
{
    private const string Prefix = "names/";

    private readonly Lock _lock = new();
    private readonly FormerNames _former;
    private readonly Dictionary<string, Entry> _entries = [];
    private readonly HashSet<string> _changed = [];
    private readonly HashSet<(uint Oid, TableName Name)> _partitions = [];
    private readonly NewTables? _newTables;

    /// <param name="filter">The settings.</param>
    /// <param name="state">The stored state, or null before the first start.</param>
    /// <param name="image">The stored catalog.</param>
    /// <param name="warnings">Receives a warning for each column that a former name excludes.</param>
    public KnownNames(TableFilter filter, IReadOnlyDictionary<string, byte[]>? state, CatalogImage image, WarningLog warnings)
    {
        bool isResumed = state is not null;
        state ??= new Dictionary<string, byte[]>();
        _former = new FormerNames(state, warnings);
        Filter = filter.Following(_former);
        _newTables = isResumed && filter.HidesColumns ? new NewTables(Filter, image) : null;
        foreach ((string key, byte[] value) in state.Where(entry => entry.Key.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            (TableName[] tables, (string, string)[] columns) = NamePairs.Parse(value);
            _entries[key] = new Entry(tables, columns);
        }
    }

    /// <summary>The filter that follows the names.</summary>
    public TableFilter Filter { get; }

    /// <summary>Returns true for the keys of the state that a reset must keep.</summary>
    public static bool IsEntry(string key) =>
        key.StartsWith(Prefix, StringComparison.Ordinal) || key.StartsWith(FormerNames.KeyPrefix, StringComparison.Ordinal);

    /// <summary>Returns true if an exclusion may refer to a table, which must then be observed even if it is not selected.</summary>
    public bool IsMentioned(uint oid, TableName name)
    {
        lock (_lock)
        {
            return Filter.HidesColumns
                && (
                    _entries.ContainsKey(GetKey(oid))
                    || Filter.Rules.Any(rule => rule.Pattern!.Text.Contains(name.Name, StringComparison.OrdinalIgnoreCase))
                );
        }
    }

    /// <summary>Applies the current definition of a table.</summary>
    public void Observe(CatalogTable table)
    {
        lock (_lock)
        {
            table.Ancestors.ToList().ForEach(ancestor => _former.Inherit(table.Name, ancestor));

            // An attached table brings its rows, and a detached partition takes those of its table.
            table.Partitions.ToList().ForEach(partition => InheritFromPartition(table, partition));
            InheritTableNames(table.Oid, table.Name);

            // No entry of columns.include matches a partition, which must therefore be known as a part of its table.
            if (
                Filter.IncludedColumns.Count > 0
                || _entries.ContainsKey(GetKey(table.Oid))
                || table.Columns.Any(column => Filter.FindRule(table.Name, column.Name) is not null)
            )
            {
                Add(table.Oid, table.Name, Number(table.Columns));
                table.Partitions.ToList().ForEach(partition => Add(partition.Oid, table.Name, []));
                InheritColumnNames(table.Oid, table.Name, [.. table.Columns.Select(column => column.Name)]);
                _newTables?.AddOrigin(table);
            }
        }
    }

    /// <summary>Returns the partitions of an observed table whose column numbers, which may differ from the table's, are needed.</summary>
    public List<uint> FindUnnumbered(CatalogTable table)
    {
        lock (_lock)
        {
            return
            [
                .. from partition in table.Partitions
                let entry = _entries.GetValueOrDefault(GetKey(partition.Oid))
                where entry is not null && table.Columns.Any(column => !Array.Exists(entry.Columns, known => known.Name == column.Name))
                select partition.Oid,
            ];
        }
    }

    /// <summary>Applies the columns of a partition, so that a rename is followed after the partition is detached.</summary>
    public void ObservePartition(uint oid, TableName table, IEnumerable<CatalogColumn> columns)
    {
        lock (_lock)
        {
            Add(oid, table, Number(columns));
        }
    }

    /// <summary>Applies a Relation message, which may have names that the catalog no longer has.</summary>
    /// <param name="oid">The table.</param>
    /// <param name="name">Its name in the message.</param>
    /// <param name="columns">The columns of the message.</param>
    /// <param name="current">Its current definition, or null.</param>
    public void Observe(uint oid, TableName name, string[] columns, CatalogTable? current)
    {
        lock (_lock)
        {
            string[] excluded = Array.FindAll(columns, column => Filter.FindRule(name, column) is not null);
            if (excluded.Length == 0 && !_entries.ContainsKey(GetKey(oid)))
            {
                return;
            }

            InheritTableNames(oid, name);
            Add(oid, name, Number(current?.Columns ?? []));
            InheritColumnNames(oid, name, columns);

            // An excluded column that no listing has seen may be any column that the message lacks.
            foreach (string unseen in excluded.Except(_entries[GetKey(oid)].Columns.Select(column => column.Name)))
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
        lock (_lock)
        {
            return _newTables?.Contains(table) == true;
        }
    }

    /// <summary>Verifies that the rows of an observed table may be published.</summary>
    /// <exception cref="ConnectException">The table may have excluded values under a name that the capture cannot follow.</exception>
    public void Verify(CatalogTable table)
    {
        lock (_lock)
        {
            if (_newTables?.Contains(table) == true)
            {
                HashSet<string> own = [GetKey(table.Oid), .. table.Partitions.Select(partition => GetKey(partition.Oid))];
                _newTables.Accept(
                    table,
                    from entry in _entries
                    where entry.Value.Tables.Contains(table.Name) && entry.Value.Columns.Length > 0 && !own.Contains(entry.Key)
                    orderby uint.Parse(entry.Key.AsSpan(Prefix.Length), provider: null) descending
                    select entry.Value.Columns.GroupBy(column => column.Number).Select(history => history.Last().Name).ToList()
                );
            }
        }
    }

    /// <summary>Passes on the changed entries of the state. During a session, only the stream may call it.</summary>
    public void Store(Action<string, byte[]?> setState)
    {
        lock (_lock)
        {
            foreach (string key in _changed)
            {
                setState(key, NamePairs.Serialize(_entries[key].Tables, _entries[key].Columns));
            }

            _changed.Clear();
            _former.Store(setState);
        }
    }

    private static string GetKey(uint oid) => $"{Prefix}{oid}";

    private static IEnumerable<(string Number, string Name)> Number(IEnumerable<CatalogColumn> columns) =>
        columns.Select(column => ($"{column.Number}", column.Name));

    private void InheritFromPartition(CatalogTable table, Partition partition)
    {
        if (_entries.GetValueOrDefault(GetKey(partition.Oid)) is { } entry && !entry.Tables.Contains(table.Name))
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
        foreach (TableName other in _entries.GetValueOrDefault(GetKey(oid))?.Tables.Where(other => other != name) ?? [])
        {
            _former.Inherit(name, other);
        }
    }

    private void InheritColumnNames(uint oid, TableName table, string[] columns)
    {
        (string Number, string Name)[] known = _entries[GetKey(oid)].Columns;
        string[] unseen = [.. columns.Except(known.Select(column => column.Name))];
        foreach (IGrouping<string, string> history in known.GroupBy(column => column.Number, column => column.Name))
        {
            foreach ((string from, string to) in history.Zip(history.Skip(1)))
            {
                _former.RenameColumn(table, from, to);
                _former.RenameColumn(table, to, from);
            }

            // A name that no listing has seen may belong to any column that is missing, or whose name another column has had.
            bool IsIdentified(string name) => columns.Contains(name) && known.Count(column => column.Name == name) == 1;
            foreach (string name in unseen.Length == 0 || history.Any(IsIdentified) ? [] : unseen)
            {
                _former.RenameColumn(table, history.Last(), name);
            }
        }
    }

    private void Add(uint oid, TableName name, IEnumerable<(string Number, string Name)> columns)
    {
        Entry old = _entries.GetValueOrDefault(GetKey(oid)) ?? new Entry([], []);
        var entry = new Entry([.. old.Tables.Union([name])], [.. old.Columns.Union(columns)]);
        if (entry.Tables.Length > old.Tables.Length || entry.Columns.Length > old.Columns.Length)
        {
            _entries[GetKey(oid)] = entry;
            _changed.Add(GetKey(oid));
        }
    }

    private sealed record Entry(TableName[] Tables, (string Number, string Name)[] Columns);
}
