using Microsoft.Extensions.Hosting;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// The shutdown of a hosted consumer. The host stops its services one after the other, so all consumers already begin to stop in
/// <see cref="StoppingAsync"/>. Safe on any thread.
/// </summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Usage", "CA2213", Justification = "A canceled handler may still use the tokens.")]
internal abstract class HostedReader : IHostedLifecycleService, IAsyncDisposable, IDisposable
{
    private readonly CancellationTokenSource _stopping = new(),
        _abort = new();
    private readonly Lock _lock = new();
    private Task? _stopped;

    /// <summary>Canceled when the host begins to stop.</summary>
    protected CancellationToken Stopping => _stopping.Token;

    /// <summary>Canceled when the host's shutdown timeout expires.</summary>
    protected CancellationToken Abort => _abort.Token;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Starts reading without waiting for a broker.</summary>
    /// <exception cref="ArgumentException">The options are invalid, or contain no bootstrap server.</exception>
    public abstract Task StartAsync(CancellationToken cancellationToken);

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Begins the shutdown, whose result <see cref="StopAsync"/> returns.</summary>
    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        _ = StopAsync(cancellationToken);
        return Task.CompletedTask;
    }

    /// <summary>Waits until the consumer has left its group. The token cancels the running handlers.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        // With CancelAsync, a handler could still start after this call has returned its task.
        _stopping.Cancel();
        Task stopped;
        lock (_lock)
        {
            stopped = _stopped ??= CloseAsync();
        }

        using var timeout = cancellationToken.Register(() => _ = _abort.CancelAsync());
        await stopped.ConfigureAwait(false);
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Stops a consumer whose host was not stopped, for example after a failed start. Running handlers are canceled.</summary>
    public ValueTask DisposeAsync() => new(StopAsync(new CancellationToken(canceled: true)));

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <summary>Waits for the handlers until <see cref="Abort"/>, and then disposes the clients.</summary>
    protected abstract Task CloseAsync();
}
