using System.Data;
using Barnabas.Connect.Capture.Sources;
using Npgsql;

namespace Barnabas.Connect.Capture.PostgreSql.Connections;

/// <summary>A connection for SQL. Thread-safe: queries run one after another. A COPY needs the connection for itself.</summary>
internal sealed class QueryConnection : IAsyncDisposable
{
    // It exceeds the timeout of a query, because the server may scan many dead or filtered rows between two rows that it sends.
    private const int CopyTimeoutMs = 120_000;

    private readonly NpgsqlConnection _connection;
    private readonly SemaphoreSlim _turn = new(1);
    private Stream? _copy;

    private QueryConnection(Endpoint endpoint, TimeSpan lockTimeout)
    {
        Endpoint = endpoint;
        Guard = new CallGuard(endpoint);
        _connection = new NpgsqlConnection(endpoint.GetConnectionString(lockTimeout));
    }

    public Endpoint Endpoint { get; }

    public CallGuard Guard { get; }

    /// <summary>The server's version, such as 15.4.</summary>
    public Version Version { get; private set; } = new();

    public static async Task<QueryConnection> OpenAsync(Endpoint endpoint, TimeSpan lockTimeout, CancellationToken cancellationToken)
    {
        var result = new QueryConnection(endpoint, lockTimeout);
        try
        {
            await result.Guard.RunAsync(result._connection.OpenAsync(result.Guard.Token), isConnecting: true, cancellationToken);
            result.Version = result._connection.PostgreSqlVersion;

            // Only newer servers have these settings, so they cannot be among the startup options.
            await result.QueryAsync(
                "SELECT set_config(name, '0', false) FROM unnest('{idle_session_timeout,transaction_timeout}'::text[]) name "
                    + "WHERE current_setting(name, true) IS NOT NULL",
                cancellationToken
            );
            return result;
        }
        catch
        {
            await result.DisposeAsync();
            throw;
        }
    }

    /// <summary>Runs one statement, and returns the text of its rows. A null is the empty string, and true is <c>t</c>.</summary>
    public Task<List<string[]>> QueryAsync(string sql, CancellationToken cancellationToken) =>
        Guard.RunAsync(ReadRowsAsync(sql), cancellationToken);

    /// <summary>Returns the first value of a query's result, or the empty string.</summary>
    public async Task<string> QueryValueAsync(string sql, CancellationToken cancellationToken) =>
        await QueryAsync(sql, cancellationToken) is [var row, ..] ? row[0] : "";

    /// <summary>Returns the LSN up to which the server has written its WAL.</summary>
    public async Task<ulong> GetWalEndAsync(CancellationToken cancellationToken) =>
        ulong.Parse(await QueryValueAsync("SELECT pg_current_wal_lsn() - '0/0'", cancellationToken), provider: null);

    /// <summary>Starts a <c>COPY TO STDOUT</c>. The caller disposes the stream only after it has read all of it.</summary>
    public async Task<Stream> BeginCopyAsync(string sql, CancellationToken cancellationToken)
    {
        var reader = (NpgsqlCopyTextReader)await Guard.RunAsync(_connection.BeginTextExportAsync(sql, Guard.Token), cancellationToken);

        reader.BaseStream.ReadTimeout = CopyTimeoutMs;
        return _copy = reader.BaseStream;
    }

    public ValueTask DisposeAsync() =>
        Guard.CloseAsync(async () =>
        {
            // Npgsql would otherwise read the rest of the table.
            if (_copy is NpgsqlRawCopyStream copy && _connection.FullState.HasFlag(ConnectionState.Fetching))
            {
                await copy.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await _connection.DisposeAsync();
        });

    private async Task<List<string[]>> ReadRowsAsync(string sql)
    {
        await _turn.WaitAsync(Guard.Token);
        try
        {
            if (_connection.State != ConnectionState.Open)
            {
                throw new SourceUnavailableException($"The connection to PostgreSQL at {Endpoint} is closed.");
            }

            using var command = new NpgsqlCommand(sql, _connection) { AllResultTypesAreUnknown = true };
            await using NpgsqlDataReader reader = await command.ExecuteReaderAsync(Guard.Token);
            List<string[]> rows = [];
            while (await reader.ReadAsync(Guard.Token))
            {
                rows.Add([.. Enumerable.Range(0, reader.FieldCount).Select(i => reader.IsDBNull(i) ? "" : reader.GetString(i))]);
            }

            return rows;
        }
        finally
        {
            _turn.Release();
        }
    }
}
