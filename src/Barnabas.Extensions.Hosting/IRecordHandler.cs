using Barnabas.Client;

namespace Barnabas.Extensions.Hosting;

/// <summary>Handles the records of a consumer that <see cref="BarnabasBuilder"/> added.</summary>
public interface IRecordHandler<TKey, TValue>
{
    /// <summary>
    /// Handles a record. Those of one key of a partition come one behind the other, others at the same time. A record may come again, after a failure
    /// or a crash.
    /// </summary>
    /// <param name="record">The record.</param>
    /// <param name="cancel">
    /// Fires when the program stops and its time for that is over, and when the partition is lost: to throw is no failure then, and the record comes
    /// again. Fires too after <see cref="HandlingOptions.AttemptTimeoutMs"/>, and then it is one.
    /// </param>
    ValueTask HandleAsync(ConsumeRecord<TKey, TValue> record, CancellationToken cancel);
}
