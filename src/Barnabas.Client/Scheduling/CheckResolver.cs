using Barnabas.Base.Failures;

namespace Barnabas.Client.Scheduling;

/// <summary>Passes each record of a check topic to the application's checker, and sends the outcome. Immutable.</summary>
internal sealed class CheckResolver<TKey, TValue>(
    IProducer<TKey, TValue> producer,
    Func<TransactionCheck<TKey, TValue>, CancellationToken, Task<LocalTransactionOutcome>> checker,
    Action<string>? warn
)
{
    private static readonly RetryBackoff Backoff = new(InitialMs: 100, MaxMs: 10_000);

    /// <summary>Completes when the broker has acknowledged the outcome, or when there is no outcome to send.</summary>
    public async ValueTask ResolveAsync(ConsumeRecord<TKey, TValue> record, CancellationToken cancellationToken)
    {
        if (CheckHeaders.Read(record) is not { } headers)
        {
            warn?.Invoke($"{record.Partition} at offset {record.Offset} is not a check, and is skipped. Subscribe only to check topics");
            return;
        }

        var check = headers.CreateCheck(record);
        LocalTransactionOutcome outcome;
        try
        {
            outcome = await checker(check, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (error is not PostponeException && !cancellationToken.IsCancellationRequested)
        {
            warn?.Invoke($"Check {check.Attempt} of the held record {check.Id} failed, so its outcome stays unknown: {error}");
            return;
        }

        if (OutcomeRecord.Create<TKey, TValue>(outcome, headers.Topic, headers.Partition, record.Key, headers.Id) is { } outcomeRecord)
        {
            await producer.SendAsync(outcomeRecord, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the delay before a check whose outcome was not sent is resolved again. Throws if a retry cannot help.</summary>
    public ValueTask<TimeSpan?> OnSendFailedAsync(ConsumeRecord<TKey, TValue> record, Exception error, int failures)
    {
        if (error is not BarnabasException { IsRetriable: true })
        {
            return ValueTask.FromException<TimeSpan?>(error);
        }

        warn?.Invoke($"The outcome for {record.Partition} at offset {record.Offset} was not sent, and is retried: {error.Message}");
        return new(TimeSpan.FromMilliseconds(Backoff.GetDelayMs(failures - 1, Random.Shared)));
    }
}
