using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.PostgreSql.Snapshots;
using Barnabas.Connect.Capture.PostgreSql.Streaming;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Npgsql;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>The stream's connection to one primary, and a connection for queries. Owned by the pipeline.</summary>
internal sealed class PostgreSqlSession : ISourceSession
{
    private static readonly TimeSpan MaxSnapshotWait = TimeSpan.FromMinutes(2);

    private readonly QueryConnection _connection;
    private readonly WalConnection _wal;
    private readonly CaptureSettings _settings;
    private readonly ObjectNames _names;
    private readonly LsnPosition _start;
    private readonly CatalogScope _scope;
    private readonly CatalogMonitor _monitor;
    private readonly WarningLog _warnings = new();
    private byte[]? _newTimeline;
    private TimeSpan _snapshotWait = Endpoint.LockTimeout;

    private PostgreSqlSession(
        QueryConnection connection,
        WalConnection wal,
        CaptureSettings settings,
        ObjectNames names,
        SourceCheckpoint checkpoint
    )
    {
        _connection = connection;
        _wal = wal;
        _settings = settings;
        _names = names;
        var start = (LsnPosition)checkpoint.Position;
        _start =
            start.Last?.Publication == names.Publication
                ? start
                : new LsnPosition(start.Value, new LastCommit(start.Value, 0, names.Publication));
        _scope = CatalogScope.Create(settings, names, checkpoint.State, _warnings);
        _monitor = new CatalogMonitor(connection, _scope, settings);
    }

    public string Server => _connection.Endpoint.ToString();

    public IReadOnlyList<Finding> Errors { get; private set; } = [];

    /// <summary>Verifies that the server can continue from a checkpoint. The session then owns the connection.</summary>
    public static async Task<PostgreSqlSession> OpenAsync(
        QueryConnection connection,
        CaptureSettings settings,
        ObjectNames names,
        SourceCheckpoint checkpoint,
        CancellationToken cancellationToken
    )
    {
        var slot = new ReplicationSlot(connection, names);
        await slot.EvictPredecessorAsync(cancellationToken);

        // Decoding may wait for a lock on a system catalog, and has no reason to give up early.
        WalConnection wal = await WalConnection.OpenAsync(connection.Endpoint, TimeSpan.Zero, cancellationToken);
        try
        {
            var session = new PostgreSqlSession(connection, wal, settings, names, checkpoint)
            {
                _newTimeline = await ServerHistory.VerifyAsync(wal, connection.Endpoint, checkpoint, cancellationToken),
            };
            LsnPosition confirmed = await slot.VerifyAsync(session._start, cancellationToken);
            await session.RunDecodingAsync(
                ServerHistory.VerifyLastCommitAsync(connection.Endpoint, names, confirmed, session._start, cancellationToken)
            );
            wal.Subscribe(names, session._start);
            return session;
        }
        catch
        {
            await wal.DisposeAsync();
            throw;
        }
    }

    public async Task StreamAsync(IChangeSink sink, CancellationToken cancellationToken)
    {
        _warnings.Attach(sink);
        if (_newTimeline is not null)
        {
            sink.SetState(ServerHistory.TimelineKey, _newTimeline);
        }

        // The capture's own publication has always published through the root.
        PartitionRoots? roots = _settings.Source.Publication is null ? null : new(_connection, _scope, _settings, _names.Slot, _warnings);
        await (roots?.StartAsync(cancellationToken) ?? Task.CompletedTask);
        var relations = new RelationCache(_connection, _scope, roots) { NeedsDefaults = _settings.Output.HasSchemas };
        var stream = new ChangeStream(_wal, relations, _scope.Tracker, _settings.Output.IsOutbox, sink, _warnings, _start);
        await RunDecodingAsync(stream.RunAsync(cancellationToken));
    }

    public void Confirm(SourcePosition position) => _wal.Confirm((LsnPosition)position);

    public async Task<IReadOnlyList<TableName>> ListTablesAsync(CancellationToken cancellationToken)
    {
        var publication = new Publication(_connection, _settings, _scope);
        List<CatalogTable> tables = await _monitor.ListAsync(publication, _warnings.Warn, cancellationToken);
        Errors = publication.Errors;
        return tables.ConvertAll(table => table.Name);
    }

    public async Task<IReadOnlyList<CatalogObject>> ListObjectsAsync(CancellationToken cancellationToken) =>
        await new TableCatalog(_connection, _scope).ListObjectsAsync(cancellationToken);

    public async Task<IReadOnlyDictionary<TableName, Finding>> FindUnreadableAsync(
        IReadOnlyList<TableName> tables,
        CancellationToken cancellationToken
    )
    {
        var publication = new Publication(_connection, _settings, _scope);
        return (await new TableCatalog(_connection, _scope).ListAsync(tables.Contains, cancellationToken))
            .Select(table => (table.Name, Problem: publication.CheckSnapshot(table)))
            .Where(table => table.Problem is not null)
            .ToDictionary(table => table.Name, table => table.Problem!);
    }

    public async Task<IReadOnlyList<Table>> DescribeAsync(IReadOnlyList<TableName> tables, CancellationToken cancellationToken) =>
        await new TableCatalog(_connection, _scope).DescribeAsync(tables.ToHashSet().Contains, cancellationToken);

    public async Task<ISnapshotView?> OpenSnapshotAsync(IReadOnlyList<TableName> tables, CancellationToken cancellationToken)
    {
        try
        {
            SnapshotView? view = await SnapshotView.OpenAsync(_connection, _scope, tables, _snapshotWait, cancellationToken);
            _snapshotWait = Endpoint.LockTimeout;
            return view;
        }
        catch (SourceUnavailableException failure) when (CallGuard.HasState(failure, PostgresErrorCodes.LockNotAvailable))
        {
            // An attempt delays the listing of tables, so the first ones are short. Long transactions that overlap need a longer one.
            _snapshotWait = TimeSpan.FromTicks(Math.Min(2 * _snapshotWait.Ticks, MaxSnapshotWait.Ticks));
            _warnings.Warn("The snapshot waits for open write transactions to end. See pg_stat_activity and pg_prepared_xacts.");
        }
        catch (SourceUnavailableException failure)
            when (CallGuard.HasState(failure, PostgresErrorCodes.ConfigurationLimitExceeded, PostgresErrorCodes.TooManyConnections))
        {
            _warnings.Warn($"The snapshot waits for a free replication slot or connection. {failure.Message}");
        }

        return null;
    }

    public async Task<long?> GetRetainedBytesAsync(CancellationToken cancellationToken) =>
        (await new ReplicationSlot(_connection, _names).ReadAsync(cancellationToken))?.RetainedBytes;

    public async ValueTask DisposeAsync() => await Task.WhenAll(_wal.DisposeAsync().AsTask(), _connection.DisposeAsync().AsTask());

    private async Task RunDecodingAsync(Task decoding)
    {
        try
        {
            await decoding;
        }
        catch (ConnectException failure) when (CallGuard.HasState(failure, PostgresErrorCodes.UndefinedObject))
        {
            throw new ConnectException(
                $"Replication slot {_names.Slot} or publication {_names.Publication} was dropped after position "
                    + $"{_start}, or the publication is newer than that position. {Remedies.Reset}",
                failure
            );
        }
    }
}
