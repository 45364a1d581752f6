using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Schema;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Snapshots;

/// <summary>
/// A read-only transaction whose binlog position is known exactly. It holds metadata locks on its tables, because DDL is not isolated
/// by a transaction: a table that was renamed after the position would otherwise be read under its new name. Owned by the pipeline.
/// </summary>
internal sealed class SnapshotView : ISnapshotView
{
    public const string StartStatement = "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY";

    /// <summary>Statements on a table queue behind a lock request that waits, so the wait must be short.</summary>
    public const string ShortLockWait = "SET SESSION lock_wait_timeout=2";

    private readonly ServerConnector _connector;
    private readonly MySqlSession _session;
    private readonly KnownColumns _columns;
    private readonly List<TableName> _tables;
    private readonly long _timestampUs = (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
    private readonly string? _file;
    private readonly long _filePosition;

    private SnapshotView(
        ServerConnector connector,
        MySqlSession session,
        KnownColumns columns,
        IReadOnlyList<TableName> tables,
        WarningLog warnings,
        CancellationToken cancellationToken
    )
    {
        _connector = connector;
        _session = session;
        _columns = columns;
        session.Execute(ShortLockWait);
        session.Execute("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ");
        string? position = null;

        // A second session excludes DDL, and on MySQL also writers, until this session has its read view and its own locks.
        using (var guard = connector.Open(cancellationToken))
        {
            guard.Execute(ShortLockWait);
            guard.Execute("START TRANSACTION READ ONLY");
            _tables = [.. tables.Where(table => !Catalog.IsOtherObject(guard, table) && TryLockMetadata(guard, table))];
            if (!session.IsMariaDb && _tables.Count > 0)
            {
                guard.Execute("COMMIT");
                guard.Execute($"FLUSH TABLES {string.Join(", ", _tables.Select(Catalog.Quote))} WITH READ LOCK");
            }

            if (session.IsMariaDb)
            {
                MariaDbSnapshot.Start(session, _tables, () => connector.Open(cancellationToken), warnings);
            }
            else
            {
                session.Execute(StartStatement);
                position = session.QueryValue("SELECT @@global.gtid_executed");
            }

            _tables.RemoveAll(table => !TryLockMetadata(session, table));

            // The response proves that the guard was not disconnected, which would have released its locks early.
            guard.Execute(session.IsMariaDb ? "COMMIT" : "UNLOCK TABLES");
        }

        // Sorting a table, or scanning a binlog file for a position, can take minutes.
        session.ReadTimeout = TimeSpan.FromSeconds(ServerConnector.IdleTimeoutSeconds);
        if (session.IsMariaDb)
        {
            (_file, _filePosition) = MariaDbSnapshot.ReadPosition(session);
            position = session.QueryValue($"SELECT BINLOG_GTID_POS({SqlText.QuoteString(_file)}, {_filePosition})");
        }

        Position = new GtidPosition(
            GtidSet.Parse(
                position ?? throw new IOException($"{connector.Host} has no GTID position for offset {_filePosition} of {_file}"),
                session.IsMariaDb
            )
        );
    }

    public SourcePosition Position { get; }

    /// <summary>Opens a view, or returns null if a table is busy or has just become unreadable. Blocks.</summary>
    public static SnapshotView? TryOpen(
        ServerConnector connector,
        KnownColumns columns,
        IReadOnlyList<TableName> tables,
        WarningLog warnings,
        CancellationToken cancellationToken
    )
    {
        var session = connector.Open(cancellationToken);
        try
        {
            return new SnapshotView(connector, session, columns, tables, warnings, cancellationToken);
        }
        catch (Exception error)
        {
            session.Dispose();
            if (
                error is MySqlServerException server
                && (
                    Catalog.IsMissing(server)
                    || Catalog.IsDenied(server)
                    || server.Code
                        is ErrorCodes.LockWaitTimeout
                            or ErrorCodes.Deadlock
                            or ErrorCodes.TableDefinitionChanged
                            or ErrorCodes.WrongObjectKind
                            or ErrorCodes.PrivilegeRequired
                )
            )
            {
                return null;
            }

            throw;
        }
    }

    public Task<ISnapshotReader?> ReadAsync(TableName table, string? afterKey, CancellationToken cancellationToken) =>
        _connector.RunAsync<ISnapshotReader?>(
            _session,
            () =>
            {
                if (!_tables.Contains(table))
                {
                    return null;
                }

                // The lock keeps the table from being dropped. The next session reports the missing privilege.
                var definition = Catalog.Describe(_session, table) ?? throw new IOException($"the user has lost its privileges on {table}");
                _columns.Observe(table, [.. definition.Columns.Select(column => column.Name)]);
                var change = new Change
                {
                    Kind = ChangeKind.Read,
                    TimestampUs = _timestampUs,
                    File = _file,
                    FilePosition = _filePosition,
                };
                return new SnapshotReader(_connector, _session, definition, _columns.Filter, afterKey, change);
            },
            cancellationToken
        );

    public ValueTask DisposeAsync()
    {
        _session.Dispose();
        return ValueTask.CompletedTask;
    }

    private static bool TryLockMetadata(MySqlSession session, TableName table)
    {
        try
        {
            session.Execute($"SELECT * FROM {Catalog.Quote(table)} LIMIT 0");
            return true;
        }
        catch (MySqlServerException error) when (Catalog.IsMissing(error))
        {
            return false;
        }
    }
}
