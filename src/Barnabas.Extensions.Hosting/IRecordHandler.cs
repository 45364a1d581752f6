using Barnabas.Client;

namespace Barnabas.Extensions.Hosting;

/// <summary>Handles the records of a consumer that was registered with <c>AddConsumer</c> or <c>AddShareConsumer</c>.</summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public interface IRecordHandler<TKey, TValue>
{
    /// <summary>
    /// Handles a record. Records are handled in the order of <see cref="HandlingOptions.Order"/>, by default that of their key. A record
    /// can be delivered again after a failure or a crash.
    /// </summary>
    /// <remarks>A share consumer handles records in any order. Returning accepts the record, <see cref="RejectRecordException"/> rejects
    /// it, and any other exception releases it. The token is canceled when the shutdown timeout expires or the lock is lost.</remarks>
    /// <param name="record">The record.</param>
    /// <param name="cancel">Canceled when the host's shutdown timeout expires or the partition is lost; an exception then does not count as
    /// a failure, and the record is delivered again. Also canceled after <see cref="HandlingOptions.AttemptTimeout"/>; an exception then
    /// counts as a failed attempt.</param>
    ValueTask HandleAsync(ConsumeRecord<TKey, TValue> record, CancellationToken cancel);
}
