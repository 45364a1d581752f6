namespace Barnabas.Histories.Model;

/// <summary>
/// Derives a member's ownership periods from its heartbeats. A period begins with the response that assigns a partition, and lasts until
/// the member leaves or reports its partitions without that one. It includes the epochs of all responses in between. Stateless.
/// </summary>
internal static class HeartbeatOwnerships
{
    /// <summary>Returns the periods of the member that <paramref name="client"/> declares, given its entries.</summary>
    public static IEnumerable<Ownership> Find(Entry client, IEnumerable<Entry> entries)
    {
        var open = new List<Ownership>();
        IReadOnlyList<string> assignment = [];

        // The response of a paused coordinator can arrive after the responses to later requests.
        foreach (var heartbeat in entries.Where(entry => entry.Op == Operation.Heartbeat).OrderBy(entry => entry.From))
        {
            var epoch = heartbeat.Epoch;
            foreach (var released in open.FindAll(held => epoch < 0 || heartbeat.Reported?.Contains(held.Partition) == false))
            {
                open.Remove(released);
                yield return released with
                {
                    To = heartbeat.From,
                };
            }

            assignment = epoch < 0 ? [] : heartbeat.Assignment ?? assignment;
            open = open.ConvertAll(held => held with { LastEpoch = epoch });
            foreach (var partition in assignment.Where(partition => !open.Exists(held => held.Partition == partition)))
            {
                open.Add(new Ownership(client.Who, client.Group, partition, heartbeat.To, long.MaxValue, null, epoch, epoch));
            }
        }

        foreach (var held in open)
        {
            yield return held;
        }
    }
}
