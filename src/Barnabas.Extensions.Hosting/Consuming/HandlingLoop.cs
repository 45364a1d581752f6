using Barnabas.Client;
using Barnabas.Client.Connections;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Handles records until the host stops, or reading fails.</summary>
/// <param name="consumer">The consumer.</param>
/// <param name="stopping">Ends reading, but lets the running handlers finish.</param>
/// <param name="abort">Cancels the running handlers.</param>
internal delegate Task Processor(Consumer<byte[]?, byte[]?> consumer, CancellationToken stopping, CancellationToken abort);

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
    private Task _loop = Task.CompletedTask;

    /// <summary>Creates the consumer and subscribes, without reading.</summary>
    public HandlingLoop(string[] topics, bool isRetryTopic, HandlingOptions options, BarnabasHealthCheck healthCheck, ILogger logger)
    {
        _options = options;
        _logger = logger;
        _name = $"{options.Consumer.GroupId} of {string.Join(", ", topics)}";
        Consumer = new Consumer<byte[]?, byte[]?>(options.Consumer);

        // The first failed record may create a retry topic.
        Health = new ConsumerHealth(_name, minMs => Consumer.Core.FindOutage(minMs, needsTopics: !isRetryTopic));
        Consumer.Subscribe(topics);
        healthCheck.Add(Health, Consumer.Client);
    }

    public Consumer<byte[]?, byte[]?> Consumer { get; }

    public ConsumerHealth Health { get; }

    /// <summary>Starts reading with a processor.</summary>
    public void Start(Processor process, CancellationToken stopping, CancellationToken abort) =>
        _loop = Task.Run(() => RunAsync(process, stopping, abort), CancellationToken.None);

    /// <summary>Waits for the stopping loop until the shutdown timeout, then commits the processed records and leaves the group.</summary>
    public async Task CloseAsync(CancellationToken abort)
    {
        await _loop.WaitAsync(abort).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_loop.IsCompleted)
        {
            Log.CutOff(_logger, _name);
        }

        await Consumer.DisposeAsync().ConfigureAwait(false);
    }

    private async Task RunAsync(Processor process, CancellationToken stopping, CancellationToken abort)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await process(Consumer, stopping, abort).ConfigureAwait(false);
            }
            catch (Exception error)
                when (abort.IsCancellationRequested || (stopping.IsCancellationRequested && error is OperationCanceledException))
            {
                // This is expected while the host stops.
            }
            catch (BarnabasException error) when (error is not RecordException && !Consumer.Core.Errors.IsFatal)
            {
                // Retry, because an operator can grant a missing ACL at run time. A commit error recurs only with the next commit, so the
                // health check keeps the error for at least one commit interval.
                var delayMs = Math.Clamp(_options.MaxRetryDelayMs, 1, MaxRetryDelayMs);
                Health.ReportReadError(error, (2L * delayMs) + _options.Consumer.AutoCommitIntervalMs + MinUnhealthyMs);
                Log.ReadFailed(_logger, _name, delayMs, error);
                await ClientPlatform.DelayAsync(delayMs, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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
