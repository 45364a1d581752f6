using Barnabas.Client;
using Barnabas.Client.Connections;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Passes single records to a handler, concurrently for different keys. Immutable.</summary>
/// <param name="handler">The application's handler.</param>
/// <param name="delay">The delay of a retry topic, or zero.</param>
/// <param name="concurrency">The maximum number of concurrent handlers.</param>
/// <param name="policy">Decides what happens to failed records.</param>
/// <param name="gate">Closes when the host stops.</param>
internal sealed class RecordProcessor(TimedHandler<RawRecord> handler, TimeSpan delay, int concurrency, FailurePolicy policy, WorkGate gate)
{
    /// <summary>
    /// The delay for records that arrive during shutdown. It outlasts the consumer, so these records stay uncommitted and are delivered
    /// again after a restart.
    /// </summary>
    private static readonly TimeSpan ShutdownDelay = TimeSpan.FromDays(1);

    /// <summary>Reads until the consumer is disposed or fails.</summary>
    public Task RunAsync(Consumer<byte[]?, byte[]?> consumer, CancellationToken cancellationToken) =>
        consumer.HandleAsync(
            HandleAsync,
            concurrency,
            (record, error, failures) => OnFailureAsync(record, error, failures, cancellationToken),
            cancellationToken
        );

    private async ValueTask HandleAsync(RawRecord record, CancellationToken cancellationToken)
    {
        if (
            delay > TimeSpan.Zero
            && record.Timestamp + delay - ClientPlatform.Current.Time.GetUtcNow() is var dueIn
            && dueIn > TimeSpan.Zero
        )
        {
            throw new PostponeException(dueIn);
        }

        if (!gate.TryEnter())
        {
            throw new PostponeException(ShutdownDelay);
        }

        try
        {
            await handler.HandleAsync(record, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            gate.Leave();
        }
    }

    private async ValueTask<TimeSpan?> OnFailureAsync(RawRecord record, Exception error, int failures, CancellationToken cancellationToken)
    {
        if (!gate.TryEnter())
        {
            return ShutdownDelay;
        }

        try
        {
            return await policy.TryForwardAsync(record, error, failures, cancellationToken).ConfigureAwait(false)
                ? null
                : policy.BackOff(record, 1, error, failures);
        }
        finally
        {
            gate.Leave();
        }
    }
}
