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
        var attempts = OffsetAttempts.Of(history);
        foreach (var (who, lines) in history.ByClient)
        {
            var client = history.Clients[who];
            foreach (var delivery in Deliveries.To(lines))
            {
                var (partition, offset) = (delivery.Seen.Partition, delivery.Seen.Offset);
                var position = delivery.Position;
                if (position < 0)
                {
                    position = attempts.Highest(client.Group, partition, delivery.Poll.To);
                }

                var skipped = history.LogFor(client, partition).First(position, offset);
                if (skipped >= 0)
                {
                    yield return new Anomaly(nameof(SkippedRecords),
                        $"{who} at position {partition}@{position} received {offset} at {delivery.Poll.To}, skipping {skipped}");
                }
            }
        }
    }
}
