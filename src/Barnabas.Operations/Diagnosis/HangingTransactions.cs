using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Operations.Diagnosis;

/// <summary>
/// Finds hanging transactions: transactions that are open in a partition, but that no coordinator will ever complete. Stateless.
/// </summary>
internal static class HangingTransactions
{
    /// <summary>Returns the producers that have a hanging transaction in a topic.</summary>
    public static async Task<IReadOnlyList<ProducerInfo>> FindAsync(Admin admin, TopicInfo topic, CancellationToken cancellationToken)
    {
        var before = await FindOpenAsync(admin, topic, cancellationToken).ConfigureAwait(false);
        if (before.Count == 0)
        {
            return [];
        }

        var owners = (await admin.Transactions.ListAsync(cancellationToken).ConfigureAwait(false)).Where(owner =>
            before.Any(open => open.ProducerId == owner.ProducerId)
        );
        var known = await admin
            .Transactions.DescribeExistingAsync(owners.Select(owner => owner.Id), cancellationToken)
            .ConfigureAwait(false);

        // A coordinator tracks a transaction until every partition has its marker. So a transaction is hanging if no coordinator reported
        // it, although it was open both before and after the coordinators were queried.
        var after = await FindOpenAsync(admin, topic, cancellationToken).ConfigureAwait(false);
        return
        [
            .. after.Where(open =>
                before.Any(earlier =>
                    (earlier.Partition, earlier.ProducerId, earlier.TransactionStart)
                    == (open.Partition, open.ProducerId, open.TransactionStart)
                ) && !known.Any(info => info.ProducerId == open.ProducerId && info.Partitions.Contains(open.Partition))
            ),
        ];
    }

    private static async Task<IReadOnlyList<ProducerInfo>> FindOpenAsync(Admin admin, TopicInfo topic, CancellationToken cancellationToken)
    {
        var producers = await admin
            .Transactions.DescribeProducersAsync(topic.GetPartitionsWithLeader(), cancellationToken)
            .ConfigureAwait(false);
        return [.. producers.Values.SelectMany(found => found).Where(producer => producer.TransactionStart is not null)];
    }
}
