using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>A PostgreSQL database, whose changes are read from a logical replication slot with pgoutput. Immutable.</summary>
internal sealed class PostgreSqlSource(CaptureSettings settings) : ISource
{
    // It differs from the name of the active instance's connections, so a takeover does not end a concurrent check.
    private const string CommandApplication = "barnabas";

    private readonly ObjectNames _names = new(settings);

    private IReadOnlyDictionary<string, byte[]>? State { get; init; }

    public ISource WithState(IReadOnlyDictionary<string, byte[]> state) => new PostgreSqlSource(settings) { State = state };

    public Task VerifyAsync(SourceCheckpoint checkpoint, CancellationToken cancellationToken) =>
        RunOnPrimaryAsync(
            async connection =>
            {
                await using WalConnection wal = await WalConnection.OpenAsync(connection.Endpoint, Endpoint.LockTimeout, cancellationToken);
                await ServerHistory.VerifyAsync(wal, connection.Endpoint, checkpoint, cancellationToken);
                var publication = new Publication(connection, settings, CreateScope());
                if (!await publication.ExistsAsync(cancellationToken))
                {
                    throw publication.CreateMissingError();
                }

                // A running capture has verified its slot, and advances it meanwhile.
                var slot = new ReplicationSlot(connection, _names);
                if (await slot.ReadAsync(cancellationToken) is not { ActiveProcess: not null })
                {
                    var position = (LsnPosition)checkpoint.Position;
                    LsnPosition confirmed = await slot.VerifyAsync(position, cancellationToken);
                    if (position.Last?.Publication == _names.Publication)
                    {
                        await ServerHistory.VerifyLastCommitAsync(connection.Endpoint, _names, confirmed, position, cancellationToken);
                    }
                }

                return checkpoint;
            },
            cancellationToken
        );

    public SourcePosition ParsePosition(string text, string? fingerprint = null) =>
        new LsnPosition(LsnPosition.Parse(text).Value, fingerprint is null ? null : LastCommit.Parse(fingerprint));

    public Task<IReadOnlyList<Finding>> CheckAsync(CancellationToken cancellationToken) =>
        RunOnPrimaryAsync<IReadOnlyList<Finding>>(
            async connection => await new ServerCheck(connection, settings, _names, CreateScope()).RunAsync(cancellationToken),
            cancellationToken
        );

    public Task<IReadOnlyList<Table>> DescribeTablesAsync(CancellationToken cancellationToken) =>
        RunOnPrimaryAsync<IReadOnlyList<Table>>(
            async connection => await CreateCatalog(connection).DescribeAsync(settings.Tables.Includes, cancellationToken),
            cancellationToken
        );

    public Task<IReadOnlyList<CatalogObject>> ListObjectsAsync(CancellationToken cancellationToken) =>
        RunOnPrimaryAsync<IReadOnlyList<CatalogObject>>(
            async connection => await CreateCatalog(connection).ListObjectsAsync(cancellationToken),
            cancellationToken
        );

    public Task<SourceCheckpoint> InitializeAsync(CancellationToken cancellationToken) =>
        RunOnPrimaryAsync(
            connection => new Initialization(connection, settings, _names, null).StartAsync(cancellationToken),
            cancellationToken
        );

    public Task<SourceCheckpoint> ResetAsync(
        SourcePosition? position,
        IReadOnlyDictionary<string, byte[]>? state,
        CancellationToken cancellationToken
    ) =>
        RunOnPrimaryAsync(
            connection => new Initialization(connection, settings, _names, state).ResetAsync((LsnPosition?)position, cancellationToken),
            cancellationToken
        );

    public Task<ISourceSession> ConnectAsync(SourceCheckpoint checkpoint, CancellationToken cancellationToken) =>
        TryHostsAsync<ISourceSession>(
            _names.Application,
            async connection => await PostgreSqlSession.OpenAsync(connection, settings, _names, checkpoint, cancellationToken),
            cancellationToken
        );

    public Task<IReadOnlyList<string>> DeleteAsync(
        bool execute,
        IReadOnlyDictionary<string, byte[]>? state,
        CancellationToken cancellationToken
    ) =>
        RunOnPrimaryAsync<IReadOnlyList<string>>(
            async connection =>
            {
                List<string> objects = [];
                if (
                    await new Initialization(connection, settings, _names, state).OwnsSlotAsync(cancellationToken)
                    && await new ReplicationSlot(connection, _names).DropAsync(execute, cancellationToken)
                )
                {
                    objects.Add($"replication slot {_names.Slot}");
                }

                if (
                    await new Publication(connection, settings, CatalogScope.Create(settings, _names, state)).DropAsync(
                        execute,
                        cancellationToken
                    )
                )
                {
                    objects.Add($"publication {_names.Publication}");
                }

                return objects;
            },
            cancellationToken
        );

    private CatalogScope CreateScope() => CatalogScope.Create(settings, _names, State);

    private TableCatalog CreateCatalog(QueryConnection connection) => new(connection, CreateScope());

    private Task<T> RunOnPrimaryAsync<T>(Func<QueryConnection, Task<T>> action, CancellationToken cancellationToken) =>
        TryHostsAsync(
            CommandApplication,
            async connection =>
            {
                T result = await action(connection);
                await connection.DisposeAsync();
                return result;
            },
            cancellationToken
        );

    /// <summary>Runs an action on each primary until it succeeds. The action then owns the connection.</summary>
    private async Task<T> TryHostsAsync<T>(string application, Func<QueryConnection, Task<T>> action, CancellationToken cancellationToken)
    {
        List<Exception> failures = [];
        foreach (SourceHost host in settings.Source.Hosts)
        {
            QueryConnection? connection = null;
            try
            {
                var endpoint = new Endpoint(settings.Source, host, application);
                connection = await QueryConnection.OpenAsync(endpoint, Endpoint.LockTimeout, cancellationToken);
                if (await connection.QueryValueAsync("SELECT pg_is_in_recovery()", cancellationToken) == "t")
                {
                    throw new SourceUnavailableException($"PostgreSQL at {host} is a standby, and a capture reads from the primary.");
                }

                T result = await action(connection);
                connection = null;
                return result;
            }
            catch (Exception failure) when (failure is SourceUnavailableException or ConnectException)
            {
                failures.Add(failure);
            }
            finally
            {
                await (connection?.DisposeAsync() ?? default);
            }
        }

        string message = string.Join(' ', failures.Select(failure => failure.Message));
        throw failures.Find(failure => failure is ConnectException) is { } fatal
            ? new ConnectException(message, fatal)
            : new SourceUnavailableException(message, failures[0]);
    }
}
