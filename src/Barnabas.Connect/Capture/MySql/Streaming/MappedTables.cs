using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.MySql.Streaming;

/// <summary>The table that each table ID stands for. A repeated table map allocates nothing. Owned by the stream's thread.</summary>
internal sealed class MappedTables(StreamContext context)
{
    private const int MaxRetainedTables = 4096;

    // The servers end some statements with an empty rows event that has this ID.
    private const ulong PlaceholderId = 0xFFFFFF;

    private readonly Dictionary<ulong, MappedTable> _tables = [];

    /// <summary>Applies a table map event, and returns its table.</summary>
    public MappedTable Add(in BinlogEvent tableMap)
    {
        if (!_tables.TryGetValue(RowsEvent.GetTableId(tableMap), out var table) || !table.Map.Matches(tableMap))
        {
            var map = TableMap.Parse(tableMap);
            _tables[map.TableId] = table = new MappedTable(map, context.IsCaptured(new TableName(map.Database, map.Name)));
        }

        return table;
    }

    /// <summary>Returns the table of a rows event, or null if the event has no rows.</summary>
    /// <exception cref="BinlogException">No table map has described the table.</exception>
    public MappedTable? Find(in BinlogEvent rows)
    {
        var id = RowsEvent.GetTableId(rows);
        return _tables.TryGetValue(id, out var table) || (id & PlaceholderId) == PlaceholderId
            ? table
            : throw new BinlogException($"the rows event at offset {rows.Position} has no table map");
    }

    /// <summary>Limits the memory. Call it between transactions, because each transaction repeats the maps that it needs.</summary>
    public void Trim()
    {
        if (_tables.Count > MaxRetainedTables)
        {
            _tables.Clear();
        }
    }
}

/// <summary>A table map and what the stream has derived from it. Owned by the stream's thread.</summary>
internal sealed class MappedTable(TableMap map, bool isCaptured)
{
    public TableMap Map { get; } = map;

    public bool IsCaptured { get; } = isCaptured;

    /// <summary>The layout while a transaction is published, or null if the table's rows are not published.</summary>
    public RowLayout? Layout { get; set; }
}
