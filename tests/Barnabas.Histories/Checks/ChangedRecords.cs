using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>A record that a consumer has read stays at its offset, and every record was sent by a producer.</summary>
public static class ChangedRecords
{
    /// <summary>Finds records that changed or disappeared after being read, and records that were never sent.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        foreach (var poll in history.Of(Operation.Poll))
        {
            var reader = history.Clients[poll.Who];
            foreach (var seen in poll.Records)
            {
                var now = history.LogFor(reader, seen.Partition).At(seen.Offset);
                if (now != seen.Value)
                {
                    yield return new Anomaly(nameof(ChangedRecords),
                        $"{poll.Who} read {seen.Value} at {seen.Partition}@{seen.Offset} at {poll.To}, but the final log has {now ?? "nothing"}");
                }
            }
        }

        foreach (var seen in history.All.Values.Concat(history.Decided.Values).SelectMany(log => log.Records))
        {
            if (history.Sends.GetValueOrDefault(seen.Value) is not { } send || send.Partition != seen.Partition)
            {
                yield return new Anomaly(nameof(ChangedRecords),
                    $"{seen.Value} is at {seen.Partition}@{seen.Offset}, but was never sent to that partition");
            }
        }
    }
}
