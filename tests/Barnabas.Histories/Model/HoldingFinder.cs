namespace Barnabas.Histories.Model;

/// <summary>Derives a member's ownership periods from its entries. Owned by the call that uses it.</summary>
internal sealed class HoldingFinder(Entry client)
{
    private readonly Dictionary<string, Holding> _open = [];
    private readonly List<Holding> _done = [];
    private readonly HashSet<string> _confirmed = [];
    private long _closing = long.MaxValue;
    private long _polled = client.To;

    /// <summary>Returns all ownership periods of a member.</summary>
    /// <param name="client">The entry that declares the member.</param>
    /// <param name="entries">The member's entries, ordered by completion time.</param>
    public static List<Holding> Of(Entry client, IEnumerable<Entry> entries)
    {
        var holdings = new HoldingFinder(client);
        foreach (var entry in entries)
        {
            holdings.Take(entry);
        }

        holdings._done.AddRange(holdings._open.Values.Select(held => held with { To = holdings._closing }));
        return holdings._done;
    }

    /// <summary>
    /// A poll confirms the member's assignment. Kafka's client may call back with the assignment of an earlier membership and never revoke
    /// it, which is not ownership.
    /// </summary>
    private void Confirm(Holding held, Entry poll)
    {
        if (poll.Partitions.Contains(held.Partition))
        {
            var epoch = poll.Epoch > Entry.NoEpoch ? poll.Epoch : held.LastEpoch;
            var first = held.FirstEpoch > Entry.NoEpoch ? held.FirstEpoch : epoch;
            _open[held.Partition] = held with { FirstEpoch = first, LastEpoch = epoch };
            _confirmed.Add(held.Partition);
        }
        else if (_open.Remove(held.Partition) && _confirmed.Contains(held.Partition))
        {
            _done.Add(held with { To = poll.From });
        }
    }

    /// <summary>
    /// With the consumer protocol, Kafka's client keeps running in the background between polls. It may be assigned partitions, be removed
    /// and rejoin before the poll that runs the callback. The callback then belongs to the old membership but carries the new epoch, and
    /// the client uses those partitions until it next contacts the coordinator.
    /// </summary>
    private bool IsOfAnEarlierMembership(Entry assigned) =>
        client.Protocol == "consumer" && assigned.From - _polled > client.PauseUs;

    private void Take(Entry entry)
    {
        switch (entry.Op)
        {
            case Operation.Assigned:
                foreach (var partition in IsOfAnEarlierMembership(entry) ? [] : entry.Partitions)
                {
                    _confirmed.Remove(partition);
                    _open[partition] = new Holding(
                        client.Who, client.Group, partition, entry.From, long.MaxValue, null, Entry.NoEpoch, Entry.NoEpoch);
                }

                break;

            case Operation.Poll:
                _polled = entry.To;
                foreach (var held in _open.Values.ToList())
                {
                    Confirm(held, entry);
                }

                break;

            case Operation.Closing:
                _closing = entry.From;
                break;

            case Operation.Revoked or Operation.Lost:
                foreach (var partition in entry.Partitions)
                {
                    // A partition assigned and revoked within one poll was never usable, and may belong to an earlier membership.
                    if (_open.Remove(partition, out var held) && _confirmed.Contains(partition))
                    {
                        _done.Add(held with { To = Math.Min(entry.From, _closing), How = entry.Op });
                    }
                }

                break;
        }
    }
}
