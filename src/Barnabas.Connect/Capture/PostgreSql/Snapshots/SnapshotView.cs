using System.Globalization;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.PostgreSql.Values;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Npgsql;

namespace Barnabas.Connect.Capture.PostgreSql.Snapshots;

/// <summary>A read-only transaction with the snapshot of a temporary slot, whose LSN is known exactly. Owned by the pipeline.</summary>
internal sealed class SnapshotView(QueryConnection connection, TableCatalog catalog, List<CatalogTable> tables, LsnPosition position)
    : ISnapshotView
{
    private readonly TypeCatalog _types = new(connection);
    private readonly long _timestampUs = (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    public SourcePosition Position => position;

    /// <summary>Opens a view, or returns null if DDL interfered.</summary>
    /// <param name="current">A connection outside any transaction.</param>
    /// <param name="scope">The capture's columns and keys.</param>
    /// <param name="wanted">The tables to lock against DDL.</param>
    /// <param name="wait">How long to wait for each open write transaction.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public static async Task<SnapshotView?> OpenAsync(
        QueryConnection current,
        CatalogScope scope,
        IReadOnlyList<TableName> wanted,
        TimeSpan wait,
        CancellationToken cancellationToken
    )
    {
        QueryConnection connection = await QueryConnection.OpenAsync(current.Endpoint, Endpoint.LockTimeout, cancellationToken);
        SnapshotView? view = null;
        try
        {
            LsnPosition position = await ImportSnapshotAsync(connection, wait, cancellationToken);
            var catalog = new TableCatalog(connection, scope);
            List<CatalogTable> tables = await catalog.ListAsync(wanted.Contains, cancellationToken);
            foreach (CatalogTable table in tables)
            {
                // The query takes the same lock as LOCK TABLE, which would need the privilege for every column.
                await connection.QueryAsync($"SELECT FROM {table.Sql} LIMIT 0", cancellationToken);
            }

            // The locks can only follow the snapshot. A table that ALTER TABLE rewrote in between would appear empty.
            if (
                await catalog.GetFingerprintAsync(tables, cancellationToken)
                == await new TableCatalog(current, scope).GetFingerprintAsync(tables, cancellationToken)
            )
            {
                view = new SnapshotView(connection, catalog, tables, position);
            }

            return view;
        }
        catch (ConnectException failure)
            when (CallGuard.HasState(failure, PostgresErrorCodes.UndefinedTable, PostgresErrorCodes.InvalidSchemaName))
        {
            return null;
        }
        finally
        {
            if (view is null)
            {
                await connection.DisposeAsync();
            }
        }
    }

    public async Task<ISnapshotReader?> ReadAsync(TableName table, string? afterKey, CancellationToken cancellationToken)
    {
        if (tables.Find(candidate => candidate.Name == table) is not { } found)
        {
            return null;
        }

        TableLayout layout = await catalog.DescribeAsync(found, _types, cancellationToken);
        var order = new KeyOrder(found.Oid, layout.Table.Key.Length == 0 ? [] : found.Key);
        string estimate = await connection.QueryValueAsync(
            $"""
            SELECT sum(reltuples)::bigint FROM pg_class WHERE relkind = 'r' AND reltuples >= 0
                AND (oid = {found.Oid} OR oid IN (SELECT relid FROM pg_partition_tree({found.Oid})))
            """,
            cancellationToken
        );
        string rowFilter = await catalog.GetRowFilterAsync(found, cancellationToken);
        IEnumerable<string> columns = layout.Table.Columns.Select((column, i) => layout.IsNeeded(i) ? SqlText.Quote(column.Name) : "NULL");
        Stream rows = await connection.BeginCopyAsync(
            $"COPY (SELECT {string.Join(", ", columns)} FROM {found.Sql} WHERE ({(rowFilter == "" ? "true" : rowFilter)}) "
                + $"AND {order.GetCondition(afterKey)} {order.Clause}) TO STDOUT",
            cancellationToken
        );
        return new SnapshotReader(rows, connection.Guard, layout, order)
        {
            Current = new Change
            {
                Kind = ChangeKind.Read,
                Table = layout.Table,
                Lsn = position.Value,
                TimestampUs = _timestampUs,
            },
            EstimatedRows = estimate == "" ? null : long.Parse(estimate, CultureInfo.InvariantCulture),
        };
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();

    private static async Task<LsnPosition> ImportSnapshotAsync(
        QueryConnection connection,
        TimeSpan wait,
        CancellationToken cancellationToken
    )
    {
        // The imported snapshot outlives the slot, which therefore retains no WAL while the tables are read.
        await using WalConnection wal = await WalConnection.OpenAsync(connection.Endpoint, wait, cancellationToken);
        (string name, LsnPosition position) = await wal.ExportSnapshotAsync(cancellationToken);
        await connection.QueryAsync("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", cancellationToken);
        await connection.QueryAsync($"SET TRANSACTION SNAPSHOT {SqlText.Literal(name)}", cancellationToken);

        // A view reads only a part of a large table, so sorting the whole remainder for each view would take quadratic time.
        await connection.QueryAsync("SET LOCAL enable_sort = off", cancellationToken);
        return position;
    }
}
