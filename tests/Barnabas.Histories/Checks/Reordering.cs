using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>The records of an idempotent producer are stored in each partition in the order in which they were sent.</summary>
public static class Reordering
{
    /// <summary>Finds records that are stored after later records of the same producer.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        foreach (var log in history.ReadUncommitted.Values)
        {
            var last = new Dictionary<string, Entry>();
            foreach (var record in log.Records)
            {
                if (history.Sends.GetValueOrDefault(record.Value) is not { } send || !history.Clients[send.Who].Idempotent)
                {
                    continue;
                }

                if (last.TryGetValue(send.Who, out var before) && before.From > send.From)
                {
                    yield return new Anomaly(
                        nameof(Reordering),
                        $"{send.Value}, sent at {send.From}, is at {record.Partition}@{record.Offset}, after {before.Value}, "
                            + $"sent at {before.From}"
                    );
                }

                last[send.Who] = send;
            }
        }
    }
}
