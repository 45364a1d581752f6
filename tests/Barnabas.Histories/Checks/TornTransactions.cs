using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>
/// A transaction is finally visible completely or not at all, including its records in all partitions and a copier's offsets.
/// </summary>
public static class TornTransactions
{
    /// <summary>Finds partly visible transactions, and copies whose offsets are not committed.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        var visible = history.ReadCommitted.Values.SelectMany(log => log.Records).Select(record => record.Value).ToHashSet();
        foreach (var transaction in history.Transactions.Values)
        {
            // Records after a hanging transaction are not readable yet. That is reported as a separate anomaly.
            var reached = transaction
                .Sends.Where(send => send.Offset < History.GetLog(history.ReadCommitted, send.Partition).Position)
                .ToList();
            var missing = reached.Where(send => !visible.Contains(send.Value)).ToList();
            if (missing.Count > 0 && missing.Count < reached.Count)
            {
                yield return new Anomaly(
                    nameof(TornTransactions),
                    $"of the {transaction.Sends.Count} records of {transaction.Id} ({transaction.Fate}) these cannot be read: "
                        + string.Join(", ", missing.Select(send => $"{send.Value} of {send.Partition}"))
                );
            }
        }

        foreach (var copies in Copies.From(history))
        {
            foreach (var position in copies.GetUncommittedSources())
            {
                yield return new Anomaly(
                    nameof(TornTransactions),
                    $"{position} was copied, but {copies.Group} has not committed its offset"
                );
            }
        }
    }
}
