using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>No read of committed records or offsets returns data of a transaction before its commit was requested.</summary>
public static class DirtyReads
{
    /// <summary>Finds reads of data that was undecided at the time, regardless of its outcome.</summary>
    public static IEnumerable<Anomaly> Find(History history) => Records(history).Concat(Offsets(history));

    private static IEnumerable<Anomaly> Records(History history) =>
        from poll in history.GetEntries(Operation.Poll)
        where history.Clients[poll.Who].Committed
        from record in poll.Records
        let send = history.Sends.GetValueOrDefault(record.Value)
        where send is { Txn.Length: > 0 }
        let commit = history.Transactions[send.Txn].Commit
        where commit is not null && poll.To < commit.From
        select new Anomaly(
            nameof(DirtyReads),
            $"{poll.Who} received {record.Value} of {send.Txn} at {poll.To}, before its commit was requested at {commit.From}"
        );

    private static IEnumerable<Anomaly> Offsets(History history)
    {
        var attempts = OffsetAttempts.From(history);
        return from read in history.GetEntries(Operation.Committed)
            where read.Result == Outcome.Ok
            from at in read.Offsets
            where !attempts.MayBeCommitted(read.Group, at.Key, at.Value, read.To)
            select new Anomaly(
                nameof(DirtyReads),
                $"{read.Who} read the committed offset {at.Key}@{at.Value} of {read.Group} at {read.To}, before any client committed it"
            );
    }
}
