namespace Barnabas.Histories.Model;

/// <summary>All operations of all clients, indexed for the checks. Immutable.</summary>
public sealed class History
{
    /// <summary>Creates a history from entries in any order.</summary>
    /// <exception cref="FormatException">The entries are not a complete history.</exception>
    public History(IReadOnlyList<Entry> entries)
    {
        Entries = [.. entries.OrderBy(entry => entry.To)];
        Clients = ByKey(Of(Operation.Client), entry => entry.Who, "client");
        Sends = ByKey(Of(Operation.Send), entry => entry.Value, "record");
        ByClient = Entries.Where(entry => entry.Op != Operation.Client).GroupBy(entry => entry.Who)
            .ToDictionary(group => group.Key, group => (IReadOnlyList<Entry>)[.. group]);
        foreach (var stranger in ByClient.Keys.Where(who => !Clients.ContainsKey(who)))
        {
            throw new FormatException($"the history does not declare client {stranger}");
        }

        All = Logs(isCommitted: false);
        Decided = Logs(isCommitted: true);
        Transactions = FindTransactions();
        Holdings = [.. ByClient.SelectMany(lines => HoldingFinder.Of(Clients[lines.Key], lines.Value))];
    }

    /// <summary>All entries, ordered by completion time.</summary>
    public IReadOnlyList<Entry> Entries { get; }

    /// <summary>The entry that declares each client.</summary>
    public IReadOnlyDictionary<string, Entry> Clients { get; }

    /// <summary>Each client's entries, ordered by completion time.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<Entry>> ByClient { get; }

    /// <summary>The send of each record, by value.</summary>
    public IReadOnlyDictionary<string, Entry> Sends { get; }

    /// <summary>The final contents of each partition at read_uncommitted.</summary>
    public IReadOnlyDictionary<string, FinalLog> All { get; }

    /// <summary>The final contents of each partition at read_committed.</summary>
    public IReadOnlyDictionary<string, FinalLog> Decided { get; }

    /// <summary>The transactions, by name.</summary>
    public IReadOnlyDictionary<string, Transaction> Transactions { get; }

    /// <summary>The periods in which members owned partitions.</summary>
    public IReadOnlyList<Holding> Holdings { get; }

    /// <summary>Returns the entries of one kind, ordered by completion time.</summary>
    public IEnumerable<Entry> Of(Operation operation) => Entries.Where(entry => entry.Op == operation);

    /// <summary>Returns the final contents of a partition at the isolation level of <paramref name="client"/>.</summary>
    public FinalLog LogFor(Entry client, string partition) => LogOf(client.Committed ? Decided : All, partition);

    /// <summary>Returns the final contents of a partition.</summary>
    /// <exception cref="FormatException">The history has no final read of it.</exception>
    public static FinalLog LogOf(IReadOnlyDictionary<string, FinalLog> logs, string partition) =>
        logs.GetValueOrDefault(partition) ?? throw new FormatException($"the history lacks a final read of {partition} at both isolation levels");

    /// <summary>Whether the final log has a record at its acknowledged offset.</summary>
    public static bool IsInTheEnd(IReadOnlyDictionary<string, FinalLog> logs, Entry send) =>
        LogOf(logs, send.Partition).At(send.Offset) == send.Value;

    private static Dictionary<string, Entry> ByKey(IEnumerable<Entry> entries, Func<Entry, string> key, string what)
    {
        var found = new Dictionary<string, Entry>();
        foreach (var entry in entries)
        {
            if (!found.TryAdd(key(entry), entry))
            {
                throw new FormatException($"{what} {key(entry)} occurs twice");
            }
        }

        return found;
    }

    private Dictionary<string, FinalLog> Logs(bool isCommitted) => Of(Operation.Final).Where(entry => entry.Committed == isCommitted)
        .ToDictionary(entry => entry.Partition, entry => new FinalLog(entry));

    private Dictionary<string, Transaction> FindTransactions()
    {
        var takeovers = Of(Operation.Init).Where(entry => entry.Result == Outcome.Ok)
            .ToLookup(entry => Clients[entry.Who].TransactionalId);
        var parts = Entries.Where(entry => entry.Txn.Length > 0).GroupBy(entry => entry.Txn);
        return parts.ToDictionary(part => part.Key, part =>
        {
            var commit = part.FirstOrDefault(entry => entry.Op == Operation.Commit);
            return new Transaction(part.Key, [.. part.Where(entry => entry.Op == Operation.Send)],
                [.. part.Where(entry => entry.Op == Operation.Offsets)], commit, FateOf(commit, takeovers));
        });
    }

    private Fate FateOf(Entry? commit, ILookup<string, Entry> takeovers)
    {
        if (commit is null || commit.Result == Outcome.Failed)
        {
            return Fate.Aborted;
        }

        if (commit.Result == Outcome.Ok)
        {
            return Fate.Committed;
        }

        // InitProducerId ends any open transaction of the transactional ID before it responds.
        var id = Clients[commit.Who].TransactionalId;
        return takeovers[id].Any(init => init.Who != commit.Who && init.To < commit.From && IsLater(init, commit.Who))
            ? Fate.Aborted
            : Fate.Open;
    }

    private bool IsLater(Entry init, string who) => init.From > Clients[who].From;
}
