using Npgsql;

namespace Barnabas.Connect.Capture.PostgreSql.Connections;

/// <summary>
/// Runs the calls of one Npgsql connection, and translates their failures. Npgsql cancels a call by a blocking request to the server,
/// so a caller's token never reaches it: a cancelled call is abandoned, and is cancelled in the background when the connection closes.
/// Owned by the connection, which runs one call at a time.
/// </summary>
internal sealed class CallGuard(Endpoint endpoint)
{
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _closing = new();
    private Task _lastCall = Task.CompletedTask;

    /// <summary>The token for Npgsql's calls.</summary>
    public CancellationToken Token => _closing.Token;

    /// <summary>Returns true if a translated failure has one of the SQLSTATE codes.</summary>
    public static bool HasState(Exception failure, params ReadOnlySpan<string> states) =>
        failure.InnerException is PostgresException error && states.Contains(error.SqlState);

    public async Task<T> RunAsync<T>(Task<T> call, CancellationToken cancellationToken)
    {
        await RunAsync(call, isConnecting: false, cancellationToken);
        return call.Result;
    }

    public async Task RunAsync(Task call, bool isConnecting, CancellationToken cancellationToken)
    {
        Track(call);
        try
        {
            await call.WaitAsync(cancellationToken);
        }
        catch (Exception failure) when (endpoint.Translate(failure, isConnecting) is { } translated)
        {
            throw translated;
        }
    }

    /// <summary>Registers a call that must end before the connection is disposed.</summary>
    public void Track(Task call) => _lastCall = call;

    /// <summary>Cancels the last call and disposes the connection. If the server hangs, both continue in the background.</summary>
    public async ValueTask CloseAsync(Func<ValueTask> dispose) =>
        await Task.Run(async () =>
            {
                await _closing.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await _lastCall.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await dispose();
            })
            .WaitAsync(CloseTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
