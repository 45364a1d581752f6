using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>
/// A consumer receives every visible record. It skips none between two deliveries, or between its group's offset and its first delivery.
/// </summary>
public static class SkippedRecords
{
    /// <summary>Finds records that a consumer skipped.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        var attempts = OffsetAttempts.From(history);
        foreach (var (clientName, lines) in history.ByClient)
        {
            var client = history.Clients[clientName];
            foreach (var delivery in Deliveries.From(lines))
            {
                var (partition, offset) = (delivery.Record.Partition, delivery.Record.Offset);
                var position = delivery.Position;
                if (position < 0)
                {
                    position = attempts.GetHighest(client.Group, partition, delivery.Poll.To);
                }

                var skipped = history.GetLogFor(client, partition).First(position, offset);
                if (skipped >= 0)
                {
                    yield return new Anomaly(
                        nameof(SkippedRecords),
                        $"{clientName} at position {partition}@{position} received {offset} at {delivery.Poll.To}, skipping {skipped}"
                    );
                }
            }
        }
    }
}
