using Barnabas.Client;
using Barnabas.Client.Scheduling;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Handles the records of a check topic: calls the application's checker, and sends the outcome. Immutable.</summary>
internal sealed class CheckHandler<TKey, TValue>(
    Func<TransactionCheck<TKey, TValue>, CancellationToken, Task<LocalTransactionOutcome>> checker,
    RecordDeserializer<TKey, TValue> deserializer,
    FailedRecordForwarder forwarder,
    ILogger logger
)
{
    /// <summary>Completes when the broker has acknowledged the outcome, or when there is no outcome to send.</summary>
    public async ValueTask HandleAsync(RawRecord record, CancellationToken cancellationToken)
    {
        if (CheckHeaders.Read(record) is not { } headers)
        {
            Log.NotACheck(logger, record.Partition.ToString(), record.Offset);
            return;
        }

        var outcome = await checker(headers.CreateCheck(deserializer.Deserialize(record)), cancellationToken).ConfigureAwait(false);
        if (OutcomeRecord.Create<byte[]?, byte[]?>(outcome, headers.Topic, headers.Partition, record.Key, headers.Id) is { } outcomeRecord)
        {
            await forwarder
                .Producers.SendAsync(
                    new(headers.Topic),
                    producer => producer.SendAsync(outcomeRecord, cancellationToken).AsTask(),
                    cancellationToken
                )
                .ConfigureAwait(false);
        }
    }
}
