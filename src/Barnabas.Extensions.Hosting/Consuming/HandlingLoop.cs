using Barnabas.Client;
using Barnabas.Client.Connections;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Runs one consumer from the host's start to its stop, and retries after read errors. Owned by its <see cref="HostedConsumer"/>.
/// </summary>
internal sealed class HandlingLoop
{
    private const int MaxRetryDelayMs = 5000,
        MinUnhealthyMs = 1000;

    private readonly string _name;
    private readonly HandlingOptions _options;
    private readonly ILogger _logger;
    private readonly Consumer<byte[]?, byte[]?> _consumer;
    private readonly CancellationTokenSource _stopping = new(),
        _abort = new();
    private Task _loop = Task.CompletedTask;

    /// <summary>Creates the consumer and subscribes, without reading.</summary>
    public HandlingLoop(string[] topics, HandlingOptions options, BarnabasHealthCheck healthCheck, ILogger logger)
    {
        _options = options;
        _logger = logger;
        _name = $"{options.Consumer.GroupId} of {string.Join(", ", topics)}";
        Health = new ConsumerHealth(_name);
        _consumer = new Consumer<byte[]?, byte[]?>(options.Consumer);
        _consumer.Subscribe(topics);
        healthCheck.Add(Health, _consumer.Client);
    }

    public ConsumerHealth Health { get; }

    /// <summary>Admits handler calls until the host stops.</summary>
    public WorkGate Gate { get; } = new();

    /// <summary>Canceled when the host begins to stop.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Starts reading with a processor.</summary>
    public void Start(Func<Consumer<byte[]?, byte[]?>, CancellationToken, Task> process) => _loop = Task.Run(() => RunAsync(process));

    /// <summary>Stops the loop after the running handlers finish, or when the shutdown timeout expires.</summary>
    public async Task StopAsync(CancellationToken shutdownTimeout)
    {
        var finished = Gate.CloseAsync();
        await _stopping.CancelAsync().ConfigureAwait(false);
        await finished.WaitAsync(shutdownTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!finished.IsCompleted)
        {
            Log.CutOff(_logger, _name);
            await _abort.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _consumer.DisposeAsync().ConfigureAwait(false);
        if (finished.IsCompleted)
        {
            await _loop.ConfigureAwait(false);
        }
    }

    private async Task RunAsync(Func<Consumer<byte[]?, byte[]?>, CancellationToken, Task> process)
    {
        while (!Gate.IsClosed)
        {
            try
            {
                await process(_consumer, _abort.Token).ConfigureAwait(false);
            }
            catch (Exception error) when (_abort.IsCancellationRequested || (Gate.IsClosed && error is ObjectDisposedException))
            {
                // This is expected while the host stops.
            }
            catch (BarnabasException error) when (error is not RecordException && !_consumer.Core.Errors.IsFatal)
            {
                // Retry, because an operator can grant a missing ACL at run time. A commit error recurs only with the next commit, so the
                // health check keeps the error for at least one commit interval.
                var delayMs = Math.Clamp(_options.MaxRetryDelayMs, 1, MaxRetryDelayMs);
                Health.ReportReadError(error, (2L * delayMs) + _options.Consumer.AutoCommitIntervalMs + MinUnhealthyMs);
                Log.ReadFailed(_logger, _name, delayMs, error);
                await ClientPlatform.DelayAsync(delayMs, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception error)
            {
                Health.ReportEnded(error);
                Log.Ended(_logger, _name, error);
                return;
            }
        }
    }
}
