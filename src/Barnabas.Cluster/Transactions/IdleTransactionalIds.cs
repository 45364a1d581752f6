namespace Barnabas.Cluster.Transactions;

/// <summary>
/// The transactional IDs without a transaction, ordered by last use so that expiration needs no full scan. Owned by the coordinator's loop.
/// </summary>
internal sealed class IdleTransactionalIds
{
    private readonly SortedSet<(long LastUpdateMs, string Id)> _ids = new(
        Comparer<(long LastUpdateMs, string Id)>.Create(
            (a, b) => a.LastUpdateMs.CompareTo(b.LastUpdateMs) is var byTime and not 0 ? byTime : string.CompareOrdinal(a.Id, b.Id)
        )
    );

    public void Add(Transaction transaction) => _ids.Add((transaction.Value.LastUpdateMs, transaction.Id));

    public void Remove(Transaction transaction) => _ids.Remove((transaction.Value.LastUpdateMs, transaction.Id));

    public void Clear() => _ids.Clear();

    /// <summary>Returns the IDs last used at or before the given time, oldest first.</summary>
    public IEnumerable<string> GetIdleSince(long lastUpdateMs) =>
        _ids.TakeWhile(entry => entry.LastUpdateMs <= lastUpdateMs).Select(entry => entry.Id);
}
