using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>
/// A read_committed consumer never receives a record of an aborted transaction (G1a), and no consumer receives a record whose send
/// definitely failed.
/// </summary>
public static class AbortedReads
{
    /// <summary>Finds reads of aborted or failed records.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        var polls =
            from poll in history.GetEntries(Operation.Poll)
            from record in poll.Records
            select (Reader: $"{poll.Who} at {poll.To}", history.Clients[poll.Who].Committed, Seen: record);
        var finals =
            from log in history.ReadCommitted.Values
            from record in log.Records
            select (Reader: "the final read", Committed: true, Seen: record);
        foreach (var (reader, isCommitted, record) in polls.Concat(finals))
        {
            if (history.Sends.GetValueOrDefault(record.Value) is not { } send)
            {
                continue;
            }

            var isAborted = send.Txn.Length > 0 && history.Transactions[send.Txn].Fate == Fate.Aborted;
            if (send.Result == Outcome.Failed || (isCommitted && isAborted))
            {
                var reason = send.Result == Outcome.Failed ? "failed to be sent" : $"belongs to the aborted transaction {send.Txn}";
                yield return new Anomaly(
                    nameof(AbortedReads),
                    $"{reader} received {record.Value} at {record.Partition}@{record.Offset}, which {reason}"
                );
            }
        }
    }
}
