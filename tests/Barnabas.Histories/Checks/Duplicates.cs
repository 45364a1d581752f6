using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>A record of an idempotent producer is in the log at most once, and a copier copies each record at most once.</summary>
public static class Duplicates
{
    /// <summary>Finds duplicated records and copies.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        var twice =
            from log in history.ReadUncommitted.Values
            from record in log.Records
            group record by record.Value into places
            where places.Count() > 1 && history.Sends.TryGetValue(places.Key, out var send) && history.Clients[send.Who].Idempotent
            select new Anomaly(
                nameof(Duplicates),
                $"{places.Key} is at {string.Join(", ", places.Select(record => $"{record.Partition}@{record.Offset}"))}"
            );
        var copied =
            from copies in Copies.From(history)
            from copy in copies.BySource
            where copy.Value.Count > 1
            select new Anomaly(
                nameof(Duplicates),
                $"{copies.Group} copied {copy.Key} to "
                    + string.Join(", ", copy.Value.Select(record => $"{record.Partition}@{record.Offset}"))
            );
        return twice.Concat(copied);
    }
}
