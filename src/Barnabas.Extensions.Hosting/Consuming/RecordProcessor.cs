using Barnabas.Client;
using Barnabas.Client.Connections;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Passes single records to concurrent handlers. Immutable.</summary>
/// <param name="handler">The application's handler.</param>
/// <param name="delay">The delay of a retry topic, or zero.</param>
/// <param name="concurrency">The maximum number of concurrent handlers.</param>
/// <param name="drainTimeout">How long queued records may still be handled after the host has begun to stop.</param>
/// <param name="policy">Decides what happens to failed records.</param>
internal sealed class RecordProcessor(
    TimedHandler<RawRecord> handler,
    TimeSpan delay,
    int concurrency,
    TimeSpan drainTimeout,
    FailurePolicy policy
)
{
    /// <inheritdoc cref="Processor"/>
    public Task RunAsync(Consumer<byte[]?, byte[]?> consumer, CancellationToken stopping, CancellationToken abort) =>
        consumer.HandleAsync(
            HandleAsync,
            concurrency,
            (record, error, failures) => OnFailureAsync(record, error, failures, abort),
            detachesFailures: true,
            (long)drainTimeout.TotalMilliseconds,
            stopping,
            abort
        );

    private ValueTask HandleAsync(RawRecord record, CancellationToken cancellationToken) =>
        delay > TimeSpan.Zero && record.Timestamp + delay - ClientPlatform.Current.Time.GetUtcNow() is var dueIn && dueIn > TimeSpan.Zero
            ? throw new PostponeException(dueIn)
            : handler.HandleAsync(record, cancellationToken);

    private async ValueTask<TimeSpan?> OnFailureAsync(RawRecord record, Exception error, int failures, CancellationToken abort) =>
        await policy.TryForwardAsync(record, error, failures, abort).ConfigureAwait(false)
            ? null
            : policy.BackOff(record, 1, error, failures);
}
