using Barnabas.Client.Scheduling;

namespace Barnabas.Client;

/// <summary>Cancels delayed records, and sends and checks half messages. Stateless.</summary>
public static class SchedulingExtensions
{
    /// <summary>
    /// Drops the waiting records that were sent to a schedule topic with this key and without an ID. Completes when the broker has
    /// acknowledged the cancellation, whether or not a record was waiting. In a Kafka transaction, it takes effect on commit.
    /// </summary>
    /// <remarks>The cancellation reaches only the partition that the key selects now. If the record was sent to another partition, or the
    /// topic has grown since, use the overload that takes the partition.</remarks>
    /// <exception cref="ArgumentException">The key is null, or the producer's partitioner ignores it.</exception>
    /// <exception cref="BarnabasException">The cancellation was not written, or may not have been: the message states which.</exception>
    public static ValueTask<RecordPlace> CancelAsync<TKey, TValue>(
        this IProducer<TKey, TValue> producer,
        string topic,
        TKey key,
        CancellationToken cancellationToken = default
    ) => producer.CancelAsync(topic, key, id: null, partition: null, cancellationToken);

    /// <summary>
    /// Drops the waiting records that were sent to a schedule topic with this name. Completes when the broker has acknowledged the
    /// cancellation, whether or not a record was waiting. In a Kafka transaction, it takes effect on commit.
    /// </summary>
    /// <param name="producer">The producer.</param>
    /// <param name="topic">The schedule topic.</param>
    /// <param name="key">The key of the records, which selects the partition.</param>
    /// <param name="id">The <see cref="ProduceRecord{TKey,TValue}.Id"/> of the records, or null if their key is their name.</param>
    /// <param name="partition">The partition that acknowledged the records, or null for the partition that the key or ID selects.</param>
    /// <param name="cancellationToken">Cancels the wait. The cancellation may still be written.</param>
    /// <exception cref="ArgumentException">The arguments determine no name or no partition.</exception>
    /// <exception cref="BarnabasException">The cancellation was not written, or may not have been: the message states which.</exception>
    public static ValueTask<RecordPlace> CancelAsync<TKey, TValue>(
        this IProducer<TKey, TValue> producer,
        string topic,
        TKey key,
        string? id,
        int? partition = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(producer);
        return producer.SendAsync(
            new ProduceRecord<TKey, TValue>(topic, key, default!)
            {
                Id = id,
                Partition = partition,
                Action = RecordAction.Cancel,
            },
            cancellationToken
        );
    }

    /// <summary>
    /// Sends a half message: holds a record in a schedule topic, runs a local transaction, and sends its outcome. Together with a checker
    /// (<see cref="ResolveChecksAsync"/>), the record is delivered if and only if the local transaction commits.
    /// </summary>
    /// <remarks>An exception from <paramref name="transaction"/>, including a cancellation, is rethrown and leaves the outcome unknown,
    /// because the transaction may have committed. Once the transaction has returned, this method no longer throws: a failure to send the
    /// outcome is returned in <see cref="LocalTransactionResult.OutcomeSendError"/>.</remarks>
    /// <param name="producer">A producer with <c>acks=all</c> and without a transactional ID.</param>
    /// <param name="record">The record, which may have a delay. Without an ID, it gets a new GUID. An ID of your own must differ for each
    /// call, also for a retry, because an outcome applies to all held records with that ID.</param>
    /// <param name="transaction">Runs after the broker has acknowledged the held record, and receives the record's ID. It must store the ID
    /// under a unique constraint, in the same transaction as its other changes.</param>
    /// <param name="cancellationToken">Cancels the waits for the broker, and is passed to <paramref name="transaction"/>.</param>
    /// <exception cref="ArgumentException">The record has another action than <see cref="RecordAction.Hold"/>.</exception>
    /// <exception cref="InvalidOperationException">The producer does not use <c>acks=all</c>, or is transactional.</exception>
    /// <exception cref="BarnabasException">The record could not be held, and the local transaction has not run.</exception>
    public static async Task<LocalTransactionResult> SendWithLocalTransactionAsync<TKey, TValue>(
        this IProducer<TKey, TValue> producer,
        ProduceRecord<TKey, TValue> record,
        Func<string, CancellationToken, Task<LocalTransactionOutcome>> transaction,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(producer);
        ArgumentNullException.ThrowIfNull(transaction);
        if (record.Action is not (RecordAction.None or RecordAction.Hold))
        {
            throw new ArgumentException($"A half message cannot have the action {record.Action}.", nameof(record));
        }

        var id = record.Id ?? Guid.CreateVersion7().ToString();
        var place = await producer
            .SendAsync(record with { Id = id, Action = RecordAction.Hold, MustBeDurable = true }, cancellationToken)
            .ConfigureAwait(false);
        var result = new LocalTransactionResult(id, place, await transaction(id, cancellationToken).ConfigureAwait(false));
        if (OutcomeRecord.Create<TKey, TValue>(result.Outcome, record.Topic, place.Partition, record.Key, id) is not { } outcome)
        {
            return result;
        }

        try
        {
            // A canceled caller stops waiting, but the outcome is still sent, which saves a check.
            await producer.SendAsync(outcome, CancellationToken.None).AsTask().WaitAsync(cancellationToken).ConfigureAwait(false);
            return result;
        }
        catch (Exception error)
        {
            // An exception would look like a failed transaction, which the caller might repeat.
            return result with { OutcomeSendError = error };
        }
    }

    /// <summary>
    /// Reads a check topic until it is canceled or the consumer is disposed. Passes each check to a checker, and sends the outcome to the
    /// partition of the held record. A check counts as processed only after the broker has acknowledged its outcome.
    /// </summary>
    /// <remarks>An exception from <paramref name="checker"/> is reported to the consumer's <see cref="ClientOptions.OnWarning"/>, and
    /// counts as <see cref="LocalTransactionOutcome.Unknown"/>. After a retriable failure to send an outcome, the check is repeated.
    /// </remarks>
    /// <param name="consumer">A consumer that has subscribed to the check topic. All instances of a service share one group.</param>
    /// <param name="producer">A producer with <c>acks=all</c> and without a transactional ID.</param>
    /// <param name="checker">Returns the outcome of a local transaction. Before it returns a rollback for an ID that it does not find, it
    /// must store that ID as rolled back, so that a slow transaction can no longer commit.</param>
    /// <param name="concurrency">The maximum number of concurrent checks, at least 1.</param>
    /// <param name="cancellationToken">Ends the call with an <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="InvalidOperationException">The producer does not use <c>acks=all</c>, or is transactional.</exception>
    /// <exception cref="BarnabasException">Reading or sending failed with an error that a retry cannot fix.</exception>
    public static Task ResolveChecksAsync<TKey, TValue>(
        this IConsumer<TKey, TValue> consumer,
        IProducer<TKey, TValue> producer,
        Func<TransactionCheck<TKey, TValue>, CancellationToken, Task<LocalTransactionOutcome>> checker,
        int concurrency = 16,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(consumer);
        ArgumentNullException.ThrowIfNull(producer);
        ArgumentNullException.ThrowIfNull(checker);
        if (producer is Producer<TKey, TValue> { Core.Sender.Settings: var settings })
        {
            // Checks are rare, so the first send could reveal this mistake long after a deployment.
            ScheduledRecordEncoder.RequireDurability(settings, allowsTransaction: false);
        }

        var resolver = new CheckResolver<TKey, TValue>(producer, checker, (consumer as Consumer<TKey, TValue>)?.Core.OnWarning);
        return consumer.HandleAsync(resolver.ResolveAsync, concurrency, resolver.OnSendFailedAsync, cancellationToken);
    }
}
