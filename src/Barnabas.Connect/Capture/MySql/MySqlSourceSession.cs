using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Checks;
using Barnabas.Connect.Capture.MySql.Schema;
using Barnabas.Connect.Capture.MySql.Snapshots;
using Barnabas.Connect.Capture.MySql.Streaming;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql;

/// <summary>The binlog stream of one server, and a second connection for queries. Thread-safe as its interface describes.</summary>
internal sealed class MySqlSourceSession : ISourceSession, IDisposable
{
    // Cancelling it closes every connection of the session.
    private readonly CancellationTokenSource _closing = new();
    private readonly ServerConnector _connector;
    private readonly SourceCheckpoint _checkpoint;
    private readonly uint _replicaId;
    private readonly MySqlSession _control;
    private readonly StreamContext _context;
    private readonly BinlogStream _stream;
    private readonly BinlogFiles? _files;
    private readonly WarningLog _warnings = new();
    private readonly ChangedTables _changed;
    private List<TableName> _listed;
    private volatile TransactionReader? _reader;

    /// <summary>Connects, and requests the binlog after the checkpoint. Blocks. The replica ID 0 only verifies the checkpoint.</summary>
    public MySqlSourceSession(
        ServerConnector connector,
        CaptureSettings settings,
        SourceCheckpoint checkpoint,
        uint replicaId,
        TimeSpan heartbeatInterval,
        CancellationToken cancellationToken
    )
    {
        _connector = connector;
        _checkpoint = checkpoint;
        _replicaId = replicaId;
        using var registration = cancellationToken.Register(_closing.Cancel);
        try
        {
            _control = connector.Open(_closing.Token);
            ServerHistory.Validate(_control, connector.Host, Position.ToSet(), checkpoint.SplitTransactions);
            var probe = new HistoryProbe(connector, _control, _closing.Token);
            _checkpoint = checkpoint with { Position = probe.Verify(Position) };
            var columns = new KnownColumns(settings.Tables, checkpoint.State, _warnings);
            if (settings.Tables.HidesColumns)
            {
                columns.Start(Catalog.ListObjectsWithColumns(_control, settings.Tables));
            }

            _changed = new ChangedTables(settings with { Tables = columns.Filter }, _warnings);
            _context = new StreamContext(connector, _control, columns.Filter, _closing.Token)
            {
                ServerId = probe.ServerId,
                Settings = settings,
                Columns = columns,
                ChangedTables = _changed,
                Router = new Router(settings),
                HasFingerprint = checkpoint.Position.Fingerprint is not null,
            };
            _listed = [.. StoredDetails.ReadAll(checkpoint.State).Select(details => details.Table).Where(_context.IsCaptured)];
            _stream =
                replicaId == 0
                    ? BinlogStream.StartFinite(connector.Open(_closing.Token), Position.ToSet())
                    : BinlogStream.Start(connector.Open(_closing.Token), Position.ToSet(), replicaId, heartbeatInterval);

            // The first event only names the file. A server that cannot continue sends an error in its place.
            ReadEvent();
            _files = _control.IsMariaDb ? null : new BinlogFiles(_control);
            if (_files?.Verify(checkpoint, _stream.File, connector.Host) is { } warning)
            {
                _warnings.Warn(warning);
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string Server => _connector.Host.ToString();

    public IReadOnlyList<Finding> Errors => _changed.Errors;

    private GtidPosition Position => _reader?.Position ?? (GtidPosition)_checkpoint.Position;

    public Task StreamAsync(IChangeSink sink, CancellationToken cancellationToken) =>
        Task.Factory.StartNew(
            () => Stream(sink, cancellationToken),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    // The servers discard their binlog by age, regardless of their readers.
    public void Confirm(SourcePosition position) { }

    public Task<long?> GetRetainedBytesAsync(CancellationToken cancellationToken) => Task.FromResult<long?>(null);

    public Task<IReadOnlyList<TableName>> ListTablesAsync(CancellationToken cancellationToken) =>
        RunAsync<IReadOnlyList<TableName>>(
            () =>
            {
                _listed = Catalog.ListTables(_control, _context.Filter, _listed);
                _changed.Check(_control, _listed);
                return _listed;
            },
            cancellationToken
        );

    public Task<IReadOnlyList<CatalogObject>> ListObjectsAsync(CancellationToken cancellationToken) =>
        RunAsync<IReadOnlyList<CatalogObject>>(() => Catalog.ListObjectsWithColumns(_control, _context.Filter), cancellationToken);

    public Task<IReadOnlyDictionary<TableName, Finding>> FindUnreadableAsync(
        IReadOnlyList<TableName> tables,
        CancellationToken cancellationToken
    ) =>
        RunAsync<IReadOnlyDictionary<TableName, Finding>>(
            () => SnapshotChecks.FindUnreadable(_control, _context.Filter, tables),
            cancellationToken
        );

    public Task<IReadOnlyList<Table>> DescribeAsync(IReadOnlyList<TableName> tables, CancellationToken cancellationToken) =>
        RunAsync<IReadOnlyList<Table>>(
            () => [.. tables.Select(table => Catalog.Describe(_control, table)?.ToTable(_context.Filter)).OfType<Table>()],
            cancellationToken
        );

    public Task<ISnapshotView?> OpenSnapshotAsync(IReadOnlyList<TableName> tables, CancellationToken cancellationToken) =>
        RunAsync<ISnapshotView?>(
            () =>
                ServerHistory.HasPurged(_control, Position.ToSet())
                    // The view would contain transactions that the stream never delivers. The next session reports the gap.
                    ? throw new IOException($"{Server} has purged transactions after position '{Position}'")
                    : SnapshotView.TryOpen(_connector, _context.Columns, tables, _warnings, _closing.Token),
            cancellationToken
        );

    public void Dispose()
    {
        _closing.Cancel();
        _stream?.Dispose();
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    private Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellationToken) =>
        _connector.RunAsync(() =>
        {
            using var registration = cancellationToken.Register(_closing.Cancel);
            return work();
        });

    private void Stream(IChangeSink sink, CancellationToken cancellationToken)
    {
        using var registration = cancellationToken.Register(_closing.Cancel);
        using var reader = _reader = new TransactionReader(_context, _checkpoint, sink, _closing.Token);
        try
        {
            _warnings.Attach(sink);
            _context.Columns.Store(sink.SetState);
            sink.HeartbeatAsync(reader.Position).Wait();
            for (var file = ""; ; )
            {
                if (_files is not null && file != _stream.File)
                {
                    sink.SetState(BinlogFiles.StateKey, _files.Encode(file = _stream.File));
                }

                reader.Process(ReadEvent(), _stream.File);
            }
        }
        catch (BinlogException error)
        {
            throw new ConnectException(
                $"cannot read {_stream.File} of {Server} after position '{Position}': {error.Message}; correct the cause, and if the "
                    + $"capture stops here again, {ServerHistory.ResetRemedy}",
                error
            );
        }
    }

    private BinlogEvent ReadEvent()
    {
        try
        {
            return _stream.Next();
        }
        catch (MySqlServerException error) when (error.Code is ErrorCodes.CannotSendBinlog or ErrorCodes.SameServerId)
        {
            // One number stands for all causes, and only the text distinguishes them.
            bool Says(string text) => error.Message.Contains(text, StringComparison.OrdinalIgnoreCase);
            throw Says("same server_uuid")
                ? new SourceUnavailableException(
                    $"another reader of {Server} uses the server ID {_replicaId}; if this repeats, set a unique source.server.id",
                    error
                )
            : Says("purged") || Says("too old") ? ServerHistory.CreatePurgedError(_connector.Host, Position.ToSet(), error)
            : new ConnectException(
                $"{Server} cannot send its binlog after position '{Position}': {error.Message}; use another host, or "
                    + ServerHistory.ResetRemedy,
                error
            );
        }
        catch (Exception error) when (error is IOException or MySqlServerException)
        {
            throw _connector.Convert(error);
        }
    }
}
