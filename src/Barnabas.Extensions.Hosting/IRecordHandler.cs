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
    /// Fires when the program stops and its time for that is over, when the partition is lost, and after <c>max.poll.interval.ms</c>. To throw is no
    /// failure then, and the record comes again.
    /// </param>
    ValueTask HandleAsync(ConsumeRecord<TKey, TValue> record, CancellationToken cancel);
}
