using Barnabas.Client;

namespace Barnabas.Extensions.Hosting;

/// <summary>Handles the batches of a consumer that was registered with <c>AddBatchConsumer</c>.</summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public interface IBatchHandler<TKey, TValue>
{
    /// <summary>
    /// Handles one batch at a time. The batch is committed only after this method returns. After a failure or a crash, its records are
    /// delivered again, possibly in different batches.
    /// </summary>
    /// <param name="records">At least one record, from any assigned partitions, in offset order within each partition.</param>
    /// <param name="cancellationToken">Is canceled after <see cref="HandlingOptions.AttemptTimeout"/>, and when the host's shutdown timeout
    /// expires.</param>
    ValueTask HandleAsync(IReadOnlyList<ConsumeRecord<TKey, TValue>> records, CancellationToken cancellationToken);
}
