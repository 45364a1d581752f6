using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Client.Serialization;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Runs a share consumer from the host's start to its stop, and retries after read errors. Owned by the host.</summary>
internal sealed class HostedShareConsumer<TKey, TValue>(
    string topics,
    ShareHandlingOptions options,
    Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
    IDeserializer<TKey>? keys,
    IDeserializer<TValue>? values,
    BarnabasHealthCheck healthCheck,
    ILogger logger
) : HostedReader
{
    /// <summary>The time for which a read error makes the consumer unhealthy, in addition to the delay before the retry.</summary>
    private const int UnhealthyMs = 5000;

    private readonly string _name = $"{options.Consumer.GroupId} of {topics}";
    private ShareConsumer<TKey, TValue>? _consumer;
    private Task _loop = Task.CompletedTask;

    /// <inheritdoc/>
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Concurrency, 1);
        var names = HostedConsumer.SplitTopics(topics, options.Consumer.GroupId);
        var consumer = _consumer = new ShareConsumer<TKey, TValue>(options.Consumer, keys, values);
        consumer.Subscribe(names);
        var health = new ConsumerHealth(_name, consumer.Core.FindOutage, () => consumer.PreparationFailure);
        healthCheck.Add(health, consumer.Client);
        _loop = Task.Run(() => RunAsync(consumer, health), CancellationToken.None);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    protected override async Task CloseAsync()
    {
        await _loop.WaitAsync(Abort).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_loop.IsCompleted)
        {
            Log.CutOff(logger, _name);
        }

        await (_consumer?.DisposeAsync() ?? default).ConfigureAwait(false);
    }

    private async Task RunAsync(ShareConsumer<TKey, TValue> consumer, ConsumerHealth health)
    {
        while (!Stopping.IsCancellationRequested)
        {
            try
            {
                await consumer.HandleAsync(handle, options.Concurrency, LogFailure, Stopping, Abort).ConfigureAwait(false);
            }
            catch (Exception error)
                when (Stopping.IsCancellationRequested && error is OperationCanceledException or ObjectDisposedException)
            {
                // This is expected while the host stops.
            }
            catch (BarnabasException error) when (error is not RecordException)
            {
                // Retry, because an operator can grant a missing ACL or enable share groups at run time.
                var delayMs = Math.Max(options.Consumer.MaxBackoffMs, 1);
                health.ReportReadError(error, (long)delayMs + UnhealthyMs);
                Log.ReadFailed(logger, _name, delayMs, error);
                await ClientPlatform.DelayAsync(delayMs, Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception error)
            {
                health.ReportEnded(error);
                Log.Ended(logger, _name, error);
                await consumer.DisposeAsync().ConfigureAwait(false);
                return;
            }
        }
    }

    private void LogFailure(ConsumeRecord<TKey, TValue> record, Exception error, AcknowledgeType type)
    {
        var partition = record.Partition.ToString();
        if (type == AcknowledgeType.Reject)
        {
            Log.Rejected(logger, partition, record.Offset, error);
        }
        else
        {
            Log.Released(logger, partition, record.Offset, record.DeliveryCount, error);
        }
    }
}
