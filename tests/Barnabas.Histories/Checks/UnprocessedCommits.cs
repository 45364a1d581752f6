using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>
/// A consumer that promises at-least-once processing never commits an offset past a record that its group has not processed.
/// </summary>
public static class UnprocessedCommits
{
    /// <summary>Finds commits, successful or not, that preceded the processing of a record below their offset.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        var processed = history
            .GetEntries(Operation.Poll)
            .SelectMany(
                poll => poll.Records,
                (poll, record) => (Key: (history.Clients[poll.Who].Group, record.Partition, record.Offset), poll.To)
            )
            .ToLookup(each => each.Key, each => each.To);
        return from commit in history.GetEntries(Operation.CommitOffsets)
            let client = history.Clients[commit.Who]
            where client.ProcessesBeforeCommit
            from at in commit.Offsets
            let missed = history
                .GetLogFor(client, at.Key)
                .Records.FirstOrDefault(record =>
                    record.Offset < at.Value && !processed[(client.Group, at.Key, record.Offset)].Any(time => time < commit.From)
                )
            where missed is not null
            select new Anomaly(
                nameof(UnprocessedCommits),
                $"{commit.Who} committed {at.Key}@{at.Value} at {commit.From}, before {client.Group} processed offset {missed.Offset}"
            );
    }
}
