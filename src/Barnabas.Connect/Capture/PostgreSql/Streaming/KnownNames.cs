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

    public KnownNames(TableFilter filter, IReadOnlyDictionary<string, byte[]> state, WarningLog warnings)
    {
        _former = new FormerNames(state, warnings);
        Filter = filter.Following(_former);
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

    /// <summary>Applies the current definition of a table.</summary>
    public void Observe(CatalogTable table)
    {
        if (Filter.ExcludedColumns.Count == 0)
        {
            return;
        }

        lock (_lock)
        {
            table.Ancestors.ToList().ForEach(ancestor => _former.Inherit(table.Name, ancestor));

            // An attached table brings its rows, and a detached partition takes those of its table.
            table.Partitions.ToList().ForEach(partition => InheritTableNames(partition.Oid, table.Name));
            InheritTableNames(table.Oid, table.Name);
            if (_entries.ContainsKey(GetKey(table.Oid)) || table.Columns.Any(column => Filter.ExcludesColumn(table.Name, column.Name)))
            {
                Add(table.Oid, table.Name, table.Columns.Select(column => ($"{column.Number}", column.Name)));
                table.Partitions.ToList().ForEach(partition => Add(partition.Oid, table.Name, []));
                InheritColumnNames(table.Oid, table.Name, [.. table.Columns.Select(column => column.Name)]);
            }
        }
    }

    /// <summary>Applies a Relation message, which may have names that the catalog no longer has.</summary>
    public void Observe(uint oid, TableName name, string[] columns)
    {
        lock (_lock)
        {
            if (_entries.ContainsKey(GetKey(oid)))
            {
                InheritTableNames(oid, name);
                Add(oid, name, []);
                InheritColumnNames(oid, name, columns);
            }
        }
    }

    /// <summary>Passes the changed entries to the sink. Only the stream may call it.</summary>
    public void Store(IChangeSink sink)
    {
        lock (_lock)
        {
            foreach (string key in _changed)
            {
                sink.SetState(key, NamePairs.Serialize(_entries[key].Tables, _entries[key].Columns));
            }

            _changed.Clear();
            _former.Store(sink);
        }
    }

    private static string GetKey(uint oid) => $"{Prefix}{oid}";

    private void InheritTableNames(uint oid, TableName name)
    {
        if (_entries.GetValueOrDefault(GetKey(oid)) is { } entry && !entry.Tables.Contains(name))
        {
            Array.ForEach(entry.Tables, former => _former.Inherit(name, former));
        }
    }

    private void InheritColumnNames(uint oid, TableName table, string[] columns)
    {
        (string Number, string Name)[] known = _entries[GetKey(oid)].Columns;
        foreach (IGrouping<string, string> history in known.GroupBy(column => column.Number, column => column.Name))
        {
            foreach ((string from, string to) in history.Zip(history.Skip(1)))
            {
                _former.RenameColumn(table, from, to);
            }

            // A name that no listing has seen may belong to any column that is missing.
            foreach (string unseen in history.Any(columns.Contains) ? [] : columns.Except(known.Select(column => column.Name)))
            {
                _former.RenameColumn(table, history.Last(), unseen);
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
