namespace Barnabas.Client.Scheduling;

/// <summary>Creates the record that commits or rolls back a held record. Stateless.</summary>
internal static class OutcomeRecord
{
    /// <summary>Returns null if the outcome is unknown.</summary>
    /// <param name="outcome">The outcome of the local transaction.</param>
    /// <param name="topic">The schedule topic.</param>
    /// <param name="partition">The partition that has the held record. After the topic has grown, the key selects another one.</param>
    /// <param name="key">The key of the held record.</param>
    /// <param name="id">The ID of the held record, or null if its key is its name.</param>
    public static ProduceRecord<TKey, TValue>? Create<TKey, TValue>(
        LocalTransactionOutcome outcome,
        string topic,
        int partition,
        TKey key,
        string? id
    ) =>
        outcome is LocalTransactionOutcome.Commit or LocalTransactionOutcome.Rollback
            ? new ProduceRecord<TKey, TValue>(topic, key, default!)
            {
                Partition = partition,
                Id = id,
                MustBeDurable = true,
                Action = outcome == LocalTransactionOutcome.Commit ? RecordAction.Commit : RecordAction.Rollback,
            }
            : null;
}
