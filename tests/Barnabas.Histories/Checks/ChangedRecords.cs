using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>A record that a consumer has read stays at its offset, and every record was sent by a producer.</summary>
public static class ChangedRecords
{
    /// <summary>Finds records that changed or disappeared after being read, and records that were never sent.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        foreach (var poll in history.GetEntries(Operation.Poll))
        {
            var reader = history.Clients[poll.Who];
            foreach (var record in poll.Records)
            {
                var now = history.GetLogFor(reader, record.Partition).At(record.Offset);
                if (now != record.Value)
                {
                    yield return new Anomaly(
                        nameof(ChangedRecords),
                        $"{poll.Who} read {record.Value} at {record.Partition}@{record.Offset} at {poll.To}, "
                            + $"but the final log has {now ?? "nothing"}"
                    );
                }
            }
        }

        foreach (var record in history.ReadUncommitted.Values.Concat(history.ReadCommitted.Values).SelectMany(log => log.Records))
        {
            if (history.Sends.GetValueOrDefault(record.Value) is not { } send || send.Partition != record.Partition)
            {
                yield return new Anomaly(
                    nameof(ChangedRecords),
                    $"{record.Value} is at {record.Partition}@{record.Offset}, but was never sent to that partition"
                );
            }
        }
    }
}
