namespace Barnabas.Histories.Model;

/// <summary>Derives a member's ownership periods from its entries. Owned by the call that uses it.</summary>
internal sealed class OwnershipFinder(Entry client)
{
    private readonly Dictionary<string, Ownership> _open = [];
    private readonly List<Ownership> _done = [];
    private readonly HashSet<string> _confirmed = [];
    private long _closing = long.MaxValue;
    private long _polled = client.To;

    /// <summary>Returns all ownership periods of a member.</summary>
    /// <param name="client">The entry that declares the member.</param>
    /// <param name="entries">The member's entries, ordered by completion time.</param>
    public static List<Ownership> Find(Entry client, IEnumerable<Entry> entries)
    {
        var holdings = new OwnershipFinder(client);
        foreach (var entry in entries)
        {
            holdings.Apply(entry);
        }

        holdings._done.AddRange(holdings._open.Values.Select(ownership => ownership with { To = holdings._closing }));
        return holdings._done;
    }

    /// <summary>
    /// A poll confirms the member's assignment. Kafka's client may call back with the assignment of an earlier membership and never revoke
    /// it, which is not ownership.
    /// </summary>
    private void Confirm(Ownership ownership, Entry poll)
    {
        if (poll.Partitions.Contains(ownership.Partition))
        {
            var epoch = poll.Epoch > Entry.NoEpoch ? poll.Epoch : ownership.LastEpoch;
            var first = ownership.FirstEpoch > Entry.NoEpoch ? ownership.FirstEpoch : epoch;
            _open[ownership.Partition] = ownership with { FirstEpoch = first, LastEpoch = epoch };
            _confirmed.Add(ownership.Partition);
        }
        else if (_open.Remove(ownership.Partition) && _confirmed.Contains(ownership.Partition))
        {
            _done.Add(ownership with { To = poll.From });
        }
    }

    /// <summary>
    /// With the consumer protocol, Kafka's client keeps running in the background between polls. It may be assigned partitions, be removed
    /// and rejoin before the poll that runs the callback. The callback then belongs to the old membership but carries the new epoch, and
    /// the client uses those partitions until it next contacts the coordinator.
    /// </summary>
    private bool IsFromEarlierMembership(Entry assigned) => client.Protocol == "consumer" && assigned.From - _polled > client.PauseUs;

    private void Apply(Entry entry)
    {
        switch (entry.Op)
        {
            case Operation.Assigned:
                foreach (var partition in IsFromEarlierMembership(entry) ? [] : entry.Partitions)
                {
                    _confirmed.Remove(partition);
                    _open[partition] = new Ownership(
                        client.Who,
                        client.Group,
                        partition,
                        entry.From,
                        long.MaxValue,
                        null,
                        Entry.NoEpoch,
                        Entry.NoEpoch
                    );
                }

                break;

            case Operation.Poll:
                _polled = entry.To;
                foreach (var ownership in _open.Values.ToList())
                {
                    Confirm(ownership, entry);
                }

                break;

            case Operation.Closing:
                _closing = entry.From;
                break;

            case Operation.Revoked
            or Operation.Lost:
                foreach (var partition in entry.Partitions)
                {
                    // A partition assigned and revoked within one poll was never usable, and may belong to an earlier membership.
                    if (_open.Remove(partition, out var ownership) && _confirmed.Contains(partition))
                    {
                        _done.Add(ownership with { To = Math.Min(entry.From, _closing), EndedBy = entry.Op });
                    }
                }

                break;
        }
    }
}
