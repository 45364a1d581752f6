using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>After an assignment or a seek, a consumer receives the records of a partition in ascending order, each once.</summary>
public static class NonMonotonicPolls
{
    /// <summary>Finds records that were delivered below the consumer's position.</summary>
    public static IEnumerable<Anomaly> Find(History history) =>
        from lines in history.ByClient
        from delivery in Deliveries.From(lines.Value)
        where delivery.Record.Offset < delivery.Position
        select new Anomaly(
            nameof(NonMonotonicPolls),
            $"{lines.Key} at position {delivery.Record.Partition}@{delivery.Position} received {delivery.Record.Offset} at "
                + $"{delivery.Poll.To}"
        );
}
