using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.PostgreSql.Streaming;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Npgsql.Replication;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>A PostgreSQL database, whose changes are read from a logical replication slot with pgoutput. Immutable.</summary>
internal sealed class PostgreSqlSource(CaptureSettings settings) : ISource
{
    // It differs from the name of the active instance's connections, so a takeover does not end a concurrent check.
    private const string CommandApplication = "barnabas";

    private static readonly TimeSpan SlotCreationTimeout = TimeSpan.FromMinutes(1);

    private readonly ObjectNames _names = new(settings);

    public SourcePosition ParsePosition(string text) => LsnPosition.Parse(text);

    public Task<IReadOnlyList<Finding>> CheckAsync(CancellationToken cancellationToken) => RunOnPrimaryAsync<IReadOnlyList<Finding>>(
        async connection => await new ServerCheck(connection, settings, _names).RunAsync(cancellationToken), cancellationToken);

    public Task<IReadOnlyList<Table>> DescribeTablesAsync(CancellationToken cancellationToken) => RunOnPrimaryAsync<IReadOnlyList<Table>>(
        async connection =>
        {
            var catalog = new TableCatalog(connection, settings.Tables, _names.Publication);
            var types = new TypeCatalog(connection);
            List<Table> tables = [];
            foreach (CatalogTable table in await catalog.ListAsync(cancellationToken))
            {
                tables.Add((await catalog.DescribeAsync(table, types, cancellationToken)).Table);
            }

            return tables;
        },
        cancellationToken);

    public Task<SourceCheckpoint> InitializeAsync(SourcePosition? position, CancellationToken cancellationToken) =>
        RunOnPrimaryAsync(connection => InitializeAsync(connection, (LsnPosition?)position, cancellationToken), cancellationToken);

    public Task<ISourceSession> ConnectAsync(SourceCheckpoint checkpoint, CancellationToken cancellationToken) =>
        TryHostsAsync<ISourceSession>(
        _names.Application,
        async connection => await PostgreSqlSession.OpenAsync(connection, settings, _names, checkpoint, cancellationToken),
        cancellationToken);

    public Task<IReadOnlyList<string>> DeleteAsync(bool execute, CancellationToken cancellationToken) =>
        RunOnPrimaryAsync<IReadOnlyList<string>>(
        async connection =>
        {
            List<string> objects = [];
            if (await new ReplicationSlot(connection, _names).DropAsync(execute, cancellationToken))
            {
                objects.Add($"replication slot {_names.Slot}");
            }

            if (await new Publication(connection, settings, _names.Publication).DropAsync(execute, cancellationToken))
            {
                objects.Add($"publication {_names.Publication}");
            }

            return objects;
        },
        cancellationToken);

    private async Task<SourceCheckpoint> InitializeAsync(
        QueryConnection connection, LsnPosition? position, CancellationToken cancellationToken)
    {
        var slot = new ReplicationSlot(connection, _names);
        if (await slot.ReadAsync(cancellationToken) is { IsCompatible: false })
        {
            throw new ConnectException($"Cannot start, because {slot.DescribeForeign()}.");
        }

        ReplicationSystemIdentification server;
        await using (WalConnection wal = await WalConnection.OpenAsync(connection.Endpoint, Endpoint.LockTimeout, cancellationToken))
        {
            server = await wal.IdentifyAsync(cancellationToken);
        }

        if (position is null)
        {
            // This comes first because it fails if another capture reads the slot, whose publication must then stay as it is.
            await slot.DropAsync(execute: true, cancellationToken);
        }
        else
        {
            ServerHistory.VerifyEnd(server, position, connection.Endpoint);
            await slot.VerifyAsync(position, cancellationToken);
        }

        // The session repeats the update, and reports its warnings.
        var publication = new Publication(connection, settings, _names.Publication);
        await publication.CreateAsync(cancellationToken);
        List<CatalogTable> tables = await publication.UpdateAsync(_ => { }, cancellationToken);
        if (position is null)
        {
            await using QueryConnection patient =
                await QueryConnection.OpenAsync(connection.Endpoint, SlotCreationTimeout, cancellationToken);
            position = await new ReplicationSlot(patient, _names).CreateAsync(cancellationToken);
        }

        Dictionary<string, byte[]> state = new(tables.Select(KnownTables.CreateEntry).Concat(KnownPartitions.CreateEntries(tables)))
        {
            [ServerHistory.TimelineKey] = ServerHistory.EncodeTimeline(server),
        };
        return new SourceCheckpoint(ServerHistory.GetIdentity(server), position, state);
    }

    private Task<T> RunOnPrimaryAsync<T>(Func<QueryConnection, Task<T>> action, CancellationToken cancellationToken) => TryHostsAsync(
        CommandApplication,
        async connection =>
        {
            T result = await action(connection);
            await connection.DisposeAsync();
            return result;
        },
        cancellationToken);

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
