using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>One record that a consumer received.</summary>
/// <param name="Poll">The poll that returned it.</param>
/// <param name="Record">The record.</param>
/// <param name="Position">The consumer's position, or -1 if it came from the group's committed offset.</param>
/// <param name="Assigned">When the partition was assigned, if this is the first record since then; otherwise -1.</param>
internal sealed record Delivery(Entry Poll, ConsumedRecord Record, long Position, long Assigned);

/// <summary>Tracks the positions of consumers. Stateless.</summary>
internal static class Deliveries
{
    /// <summary>Returns the records that one consumer received, in order.</summary>
    public static IEnumerable<Delivery> From(IEnumerable<Entry> lines)
    {
        var positions = new Dictionary<string, long>();
        var assigned = new Dictionary<string, long>();
        foreach (var line in lines)
        {
            switch (line.Op)
            {
                case Operation.Assigned:
                    foreach (var partition in line.Partitions)
                    {
                        positions.Remove(partition);
                        assigned[partition] = line.From;
                    }

                    break;

                case Operation.Seek:
                    foreach (var (partition, offset) in line.Offsets)
                    {
                        positions[partition] = offset;
                        assigned.Remove(partition);
                    }

                    break;

                case Operation.Poll:
                    foreach (var record in line.Records)
                    {
                        var since = assigned.Remove(record.Partition, out var at) ? at : -1;
                        yield return new Delivery(line, record, positions.GetValueOrDefault(record.Partition, -1), since);
                        positions[record.Partition] = Math.Max(record.Offset + 1, positions.GetValueOrDefault(record.Partition, -1));
                    }

                    break;
            }
        }
    }

    /// <summary>Returns the first record after each assignment, with the consumer and the time of the assignment.</summary>
    public static IEnumerable<(string Who, ConsumedRecord First, long Assigned)> GetFirstAfterAssignment(History history) =>
        from lines in history.ByClient
        from delivery in From(lines.Value)
        where delivery.Assigned >= 0
        select (lines.Key, delivery.Record, delivery.Assigned);
}
