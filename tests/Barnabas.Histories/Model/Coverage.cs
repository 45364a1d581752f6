namespace Barnabas.Histories.Model;

/// <summary>Counts the activity in a history, because a history with little activity proves nothing. Immutable.</summary>
public sealed class Coverage(History history)
{
    /// <summary>The number of acknowledged records.</summary>
    public int Acknowledged { get; } = history.Sends.Values.Count(send => send.Result == Outcome.Ok);

    /// <summary>The number of records with an unknown outcome.</summary>
    public int Unknown { get; } = history.Sends.Values.Count(send => send.Result == Outcome.Unknown);

    /// <summary>The number of transactions whose commit was acknowledged.</summary>
    public int Commits { get; } = CountTransactions(history, Fate.Committed);

    /// <summary>The number of aborted transactions.</summary>
    public int Aborts { get; } = CountTransactions(history, Fate.Aborted);

    /// <summary>The number of transactions whose commit has an unknown outcome.</summary>
    public int Open { get; } = CountTransactions(history, Fate.Open);

    /// <summary>The number of readable copies.</summary>
    public int Copies { get; } =
        history.Sends.Values.Count(send => send.CopyOf.Length > 0 && History.IsInFinalLog(history.ReadCommitted, send));

    /// <summary>The number of records that read_committed consumers received.</summary>
    public int Read { get; } =
        history.GetEntries(Operation.Poll).Where(poll => history.Clients[poll.Who].Committed).Sum(poll => poll.Records.Count);

    /// <summary>The number of records that read_uncommitted consumers received.</summary>
    public int ReadAny { get; } =
        history.GetEntries(Operation.Poll).Where(poll => !history.Clients[poll.Who].Committed).Sum(poll => poll.Records.Count);

    /// <summary>The numbers of assigned, revoked and lost callbacks, separated by slashes.</summary>
    public string Rebalances { get; } =
        string.Join(
            '/',
            ((Operation[])[Operation.Assigned, Operation.Revoked, Operation.Lost]).Select(kind =>
                history.GetEntries(kind).Count(entry => entry.Partitions.Count > 0)
            )
        );

    /// <summary>The number of periods in which a member owned a partition.</summary>
    public int Ownerships { get; } = history.Ownerships.Count;

    /// <summary>The number of ownership periods that heartbeats show.</summary>
    public int GrantedOwnerships { get; } = history.GrantedOwnerships.Count;

    /// <summary>The number of acknowledged offset commits.</summary>
    public int OffsetCommits { get; } = history.GetEntries(Operation.CommitOffsets).Count(entry => entry.Result == Outcome.Ok);

    /// <summary>The number of client instances.</summary>
    public int Clients { get; } = history.Clients.Count;

    /// <inheritdoc/>
    public override string ToString() =>
        $"{Clients} clients; {Acknowledged} records acknowledged, {Unknown} not; transactions {Commits} committed, {Aborts} aborted, "
        + $"{Open} open; {Copies} copies; read {Read} committed, {ReadAny} uncommitted; {OffsetCommits} offset commits; "
        + $"{Ownerships} ownerships, {GrantedOwnerships} in heartbeats, {Rebalances} callbacks";

    private static int CountTransactions(History history, Fate fate) =>
        history.Transactions.Values.Count(transaction => transaction.Fate == fate);
}
