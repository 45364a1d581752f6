using System.Text;
using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Tests.MySql.Wire;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Binlog;

/// <summary>A new database, a session that changes it, and the binlog of those changes. Owned by its test.</summary>
internal sealed class LoggedDatabase : IDisposable
{
    private static int _replicas = 1_000_000;

    private readonly GtidSet _start;
    private readonly uint _origin = (uint)Interlocked.Increment(ref _replicas);

    public LoggedDatabase(MySqlFlavor flavor)
        : this(MySqlServer.GetShared(flavor)) { }

    public LoggedDatabase(MySqlServer server)
    {
        (Server, Session, Name) = (server, server.OpenSession(), $"binlog{_origin}x");
        Execute($"CREATE DATABASE {Name} CHARACTER SET utf8mb4", $"USE {Name}", "SET sql_mode='ALLOW_INVALID_DATES', time_zone='+00:00'");
        (Collations, _start) = (Collations.Load(Session), ReadPosition());
    }

    public MySqlServer Server { get; }

    public MySqlSession Session { get; }

    public Collations Collations { get; }

    public string Name { get; }

    /// <summary>Changes a column as the source does with information_schema.</summary>
    public Func<Column, Column> Adjust { get; set; } = column => column;

    public static string Describe(Row row, Table table) =>
        string.Join(
            '|',
            table.Columns.Select(
                (column, i) =>
                    row.GetKind(i) switch
                    {
                        ValueKind.Integer => column.IsUnsigned ? $"{(ulong)row.GetInteger(i)}" : $"{row.GetInteger(i)}",
                        ValueKind.Double => $"{row.GetDouble(i)}",
                        ValueKind.Bytes => column.Type is ColumnType.Binary or ColumnType.Geometry
                            ? Convert.ToHexString(row.GetBytes(i))
                            : new UTF8Encoding(false, throwOnInvalidBytes: true).GetString(row.GetBytes(i)),
                        ValueKind.CivilTime when row.GetCivilTime(i) is var time =>
                            $"{time.Year}-{time.Month}-{time.Day}+{time.Microseconds}",
                        var kind => $"{kind}",
                    }
            )
        );

    public void Execute(params string[] statements) => Array.ForEach(statements, Session.Execute);

    public GtidSet ReadPosition() =>
        GtidSet.Parse(
            Session.QueryValue(Server.IsMariaDb ? "SELECT @@gtid_binlog_pos" : "SELECT @@global.gtid_executed")!,
            Server.IsMariaDb
        );

    /// <summary>Returns copies of the events up to now. Other tests' transactions are among them.</summary>
    public List<BinlogEvent> ReadEvents(GtidSet? after = null)
    {
        var marker = $"end{Guid.NewGuid():N}";
        Execute($"CREATE TABLE {marker} (n INT) ENGINE=MyISAM");
        using var session = Server.OpenSession();
        using var stream = BinlogStream.Start(session, after ?? _start, _origin, Polling.Limit);
        var events = new List<BinlogEvent>();
        for (var next = stream.Next(); ; next = stream.Next())
        {
            if (next.Kind == BinlogEventKind.Query && QueryEvent.Parse(next, Collations).Sql.Contains(marker, StringComparison.Ordinal))
            {
                return events[..events.FindLastIndex(other => other.Kind == BinlogEventKind.Gtid)];
            }

            events.Add(new BinlogEvent(next.Bytes.ToArray(), next.Position, next.EndPosition));
        }
    }

    /// <summary>Returns the transactions whose statements or table maps name this database. Each starts with its GTID event.</summary>
    public List<List<BinlogEvent>> ReadTransactions(GtidSet? after = null)
    {
        var transactions = new List<List<BinlogEvent>>();
        foreach (var next in ReadEvents(after).Where(next => next.Kind is not (BinlogEventKind.Other or BinlogEventKind.Heartbeat)))
        {
            transactions.AddRange(
                next.Kind == BinlogEventKind.Gtid
                    ?
                    [
                        [],
                    ]
                    : []
            );
            transactions[^1].Add(next);
        }

        return transactions.FindAll(events => events.Exists(next => next.Body.IndexOf(Encoding.UTF8.GetBytes(Name)) >= 0));
    }

    /// <summary>Decodes all changes of this database's tables.</summary>
    public List<LoggedRow> ReadRows()
    {
        var (rows, decoder, before, after) = (new List<LoggedRow>(), new RowsDecoder(), new Row(), new Row());
        var layouts = new Dictionary<ulong, RowLayout?>();
        foreach (var next in ReadEvents())
        {
            if (next.Kind == BinlogEventKind.TableMap && TableMap.Parse(next) is var map)
            {
                layouts[map.TableId] = map.Database == Name ? CreateLayout(map) : null;
            }
            else if (next.Kind == BinlogEventKind.Rows && layouts[RowsEvent.GetTableId(next)] is { } layout)
            {
                for (decoder.Open(next, layout); decoder.Next(before, after); )
                {
                    rows.Add(
                        new LoggedRow(
                            next.Type,
                            layout,
                            decoder.Operation == ChangeKind.Insert ? null : Describe(before, layout.Table),
                            decoder.Operation == ChangeKind.Delete ? null : Describe(after, layout.Table),
                            decoder.HasAllColumns
                        )
                    );
                }
            }
        }

        return rows;
    }

    public RowLayout CreateLayout(TableMap map)
    {
        var stored = map.ReadColumns(Collations, Server.IsMariaDb);
        Column[] columns = [.. stored.Select(column => Adjust(column.ToColumn()))];
        return new RowLayout(stored, new Table(new TableName(map.Database, map.Name), columns, BinlogColumn.GetKey(stored)));
    }

    /// <summary>Reads a table as a snapshot does, in the order of its first column.</summary>
    public List<string> Select(RowLayout layout)
    {
        var (table, row, rows) = (layout.Table, new Row(), new List<string>());
        var list = table.Columns.Select(column => TextValueDecoder.GetExpression(SqlText.QuoteName(column.Name), column.Type));
        Execute("SET character_set_results=binary, time_zone='+00:00'");
        using var result = Session.Read($"SELECT {string.Join(',', list)} FROM {SqlText.QuoteName(table.Name.Name)} ORDER BY 1");
        while (result.Next())
        {
            row.Reset(table.Columns.Length);
            for (var i = 0; i < table.Columns.Length; i++)
            {
                row.SetNull(i);
                if (!result.IsNull(i))
                {
                    TextValueDecoder.Set(row, i, table.Columns[i], layout.Columns[i].Stored.CharacterSet, result[i]);
                }
            }

            rows.Add(Describe(row, table));
        }

        return rows;
    }

    public void Dispose() => Session.Dispose();
}

/// <summary>A decoded change, with a <c>|</c> between the values of a row.</summary>
internal sealed record LoggedRow(EventType Type, RowLayout Layout, string? Before, string? After, bool HasAllColumns);
