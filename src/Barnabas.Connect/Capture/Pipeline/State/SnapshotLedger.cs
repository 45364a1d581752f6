using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline.State;

/// <summary>Tracks which tables need a snapshot, and which entries the next commit must store. Owned by a session's gate.</summary>
internal sealed class SnapshotLedger
{
    private readonly Dictionary<TableName, StoredTable> _tables = [];
    private readonly SortedSet<TableName> _pending = new(Comparer<TableName>.Create(
        (left, right) => string.CompareOrdinal(left.Schema, right.Schema) is not 0 and var order
            ? order
            : string.CompareOrdinal(left.Name, right.Name)));

    private readonly HashSet<TableName> _changed = [];
    private readonly bool _takesSnapshots;
    private int _done;

    public SnapshotLedger(IEnumerable<StoredTable> stored, bool takesSnapshots)
    {
        _takesSnapshots = takesSnapshots;
        foreach (var table in stored)
        {
            Set(table);
        }

        _changed.Clear();
    }

    /// <summary>The tables that need a snapshot, in the order of their names.</summary>
    public IReadOnlyCollection<TableName> Pending => _pending;

    public bool HasChanges => _changed.Count > 0;

    /// <summary>The server's estimate for the table that is being read.</summary>
    public (TableName Table, long? Rows) Estimate { get; set; }

    public StoredTable this[TableName name] => _tables[name];

    public SnapshotProgress GetProgress() => _pending.Count == 0
        ? new SnapshotProgress(_done, 0)
        : new SnapshotProgress(
            _done, _pending.Count, _pending.Min.ToString(), _tables[_pending.Min].Rows,
            Estimate.Table == _pending.Min ? Estimate.Rows : null);

    public void Set(StoredTable table)
    {
        _done += (table.Stage == TableStage.Done ? 1 : 0) - (_tables.GetValueOrDefault(table.Name)?.Stage == TableStage.Done ? 1 : 0);
        _tables[table.Name] = table;
        _changed.Add(table.Name);
        _ = table.Stage == TableStage.Pending ? _pending.Add(table.Name) : _pending.Remove(table.Name);
    }

    public void SetStage(TableName name, TableStage stage) => Set(new StoredTable(name.Schema, name.Name, stage));

    /// <summary>Schedules a snapshot of each listed table that is new or has returned.</summary>
    /// <param name="listed">The tables that the source has listed.</param>
    /// <param name="skipsSnapshot">True to accept the tables without a snapshot.</param>
    public void AddListed(IReadOnlyList<TableName> listed, bool skipsSnapshot)
    {
        foreach (var name in listed)
        {
            var stage = _tables.GetValueOrDefault(name)?.Stage;
            if (stage is TableStage.Pending or TableStage.Done)
            {
                continue;
            }

            Set(skipsSnapshot || !_takesSnapshots ? new StoredTable(name.Schema, name.Name, TableStage.Done)
                : StoredTable.Repeat(name) with { TruncatesFirst = stage == TableStage.Gone });
        }
    }

    public void RemoveUnlisted(IReadOnlyList<TableName> listed)
    {
        var known = _tables.Values.Where(table => table.Stage != TableStage.Gone).Select(table => table.Name);
        foreach (var name in known.Except(listed).ToList())
        {
            SetStage(name, TableStage.Gone);
        }
    }

    /// <summary>Applies a streamed change that is a DDL statement or belongs to a table without a key.</summary>
    public void Observe(Change change)
    {
        var name = change.Table.Name;
        var table = _tables.GetValueOrDefault(name);
        if (change.Kind == ChangeKind.Ddl)
        {
            // The stream has every row of a table that it saw created. MySQL also logs IF NOT EXISTS for a table that exists.
            if (change.Ddl == DdlKind.CreateTable && table is not { TruncatesFirst: true }
                && change.Sql?.Contains("EXISTS", StringComparison.OrdinalIgnoreCase) == false)
            {
                SetStage(name, TableStage.Done);
            }
        }
        else if (change.Kind != ChangeKind.Truncate
            && (table is null ? _takesSnapshots : table is { Stage: TableStage.Pending, TruncatesFirst: false }))
        {
            // Without a key, a consumer could not recognize this row when the snapshot repeats it.
            Set(StoredTable.Repeat(name));
        }
    }

    /// <summary>Adds the changed entries to the open transaction.</summary>
    public void WriteChanges(TransactionWriter writer)
    {
        foreach (var name in _changed)
        {
            writer.SetState(StateRecords.GetKey(name), StateRecords.Write(_tables[name]));
        }

        _changed.Clear();
    }
}
