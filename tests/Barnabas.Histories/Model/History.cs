namespace Barnabas.Histories.Model;

/// <summary>All operations of all clients, indexed for the checks. Immutable.</summary>
public sealed class History
{
    /// <summary>Creates a history from entries in any order.</summary>
    /// <exception cref="FormatException">The entries are not a complete history.</exception>
    public History(IReadOnlyList<Entry> entries)
    {
        Entries = [.. entries.OrderBy(entry => entry.To)];
        Clients = ByKey(GetEntries(Operation.Client), entry => entry.Who, "client");
        Sends = ByKey(GetEntries(Operation.Send), entry => entry.Value, "record");
        ByClient = Entries
            .Where(entry => entry.Op != Operation.Client)
            .GroupBy(entry => entry.Who)
            .ToDictionary(group => group.Key, group => (IReadOnlyList<Entry>)[.. group]);
        foreach (var undeclared in ByClient.Keys.Where(clientName => !Clients.ContainsKey(clientName)))
        {
            throw new FormatException($"the history does not declare client {undeclared}");
        }

        ReadUncommitted = Logs(isCommitted: false);
        ReadCommitted = Logs(isCommitted: true);
        Transactions = FindTransactions();
        Ownerships = [.. ByClient.SelectMany(lines => OwnershipFinder.Find(Clients[lines.Key], lines.Value))];
        GrantedOwnerships = [.. ByClient.SelectMany(lines => HeartbeatOwnerships.Find(Clients[lines.Key], lines.Value))];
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
    public IReadOnlyDictionary<string, FinalLog> ReadUncommitted { get; }

    /// <summary>The final contents of each partition at read_committed.</summary>
    public IReadOnlyDictionary<string, FinalLog> ReadCommitted { get; }

    /// <summary>The transactions, by name.</summary>
    public IReadOnlyDictionary<string, Transaction> Transactions { get; }

    /// <summary>The periods in which members owned partitions.</summary>
    public IReadOnlyList<Ownership> Ownerships { get; }

    /// <summary>The periods in which members owned partitions according to their heartbeats, if those are recorded.</summary>
    public IReadOnlyList<Ownership> GrantedOwnerships { get; }

    /// <summary>Returns the entries of one kind, ordered by completion time.</summary>
    public IEnumerable<Entry> GetEntries(Operation operation) => Entries.Where(entry => entry.Op == operation);

    /// <summary>Returns the final contents of a partition at the isolation level of <paramref name="client"/>.</summary>
    public FinalLog GetLogFor(Entry client, string partition) => GetLog(client.Committed ? ReadCommitted : ReadUncommitted, partition);

    /// <summary>Returns the final contents of a partition.</summary>
    /// <exception cref="FormatException">The history has no final read of it.</exception>
    public static FinalLog GetLog(IReadOnlyDictionary<string, FinalLog> logs, string partition) =>
        logs.GetValueOrDefault(partition)
        ?? throw new FormatException($"the history lacks a final read of {partition} at both isolation levels");

    /// <summary>Whether the final log has a record at its acknowledged offset.</summary>
    public static bool IsInFinalLog(IReadOnlyDictionary<string, FinalLog> logs, Entry send) =>
        GetLog(logs, send.Partition).At(send.Offset) == send.Value;

    private static Dictionary<string, Entry> ByKey(IEnumerable<Entry> entries, Func<Entry, string> key, string kind)
    {
        var found = new Dictionary<string, Entry>();
        foreach (var entry in entries)
        {
            if (!found.TryAdd(key(entry), entry))
            {
                throw new FormatException($"{kind} {key(entry)} occurs twice");
            }
        }

        return found;
    }

    private Dictionary<string, FinalLog> Logs(bool isCommitted) =>
        GetEntries(Operation.Final)
            .Where(entry => entry.Committed == isCommitted)
            .ToDictionary(entry => entry.Partition, entry => new FinalLog(entry));

    private Dictionary<string, Transaction> FindTransactions()
    {
        var takeovers = GetEntries(Operation.Init)
            .Where(entry => entry.Result == Outcome.Ok)
            .ToLookup(entry => Clients[entry.Who].TransactionalId);
        var parts = Entries.Where(entry => entry.Txn.Length > 0).GroupBy(entry => entry.Txn);
        return parts.ToDictionary(
            part => part.Key,
            part =>
            {
                var commit = part.FirstOrDefault(entry => entry.Op == Operation.Commit);
                return new Transaction(
                    part.Key,
                    [.. part.Where(entry => entry.Op == Operation.Send)],
                    [.. part.Where(entry => entry.Op == Operation.Offsets)],
                    commit,
                    GetFate(commit, takeovers)
                );
            }
        );
    }

    private Fate GetFate(Entry? commit, ILookup<string, Entry> takeovers)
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

    private bool IsLater(Entry init, string clientName) => init.From > Clients[clientName].From;
}
