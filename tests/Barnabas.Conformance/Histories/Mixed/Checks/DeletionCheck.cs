using Barnabas.Client;
using Barnabas.Conformance.Histories.Mixed.Clients;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Histories.Model;

namespace Barnabas.Conformance.Histories.Mixed.Checks;

/// <summary>
/// Checks the topics with compaction, retention and DeleteRecords, which the history checker does not model. A committed record is stored
/// once at its offset, unless one of those three was permitted to remove it. Stateless.
/// </summary>
internal static class DeletionCheck
{
    public static void Run(OperationLog log, MixedCluster cluster, RoundTopics topics, IReadOnlyDictionary<TopicPartition, long> trimmed)
    {
        var history = new History([.. log.Entries]);
        var problems = new List<string>();
        foreach (var read in FinalRead.Read(cluster, isCommitted: true, topics.Keyed, topics.Aged))
        {
            var start = cluster.GetStartOffset(read.Partition);
            var expiredUs = log.NowUs - (RoundTopics.RetentionMs * 1_000L);
            var latest = read.Records.GroupBy(record => record.Key).ToDictionary(records => records.Key, records => records.Last().Offset);
            bool MayBeRemoved(Entry send) =>
                read.Partition.Topic == topics.Aged
                    ? send.Offset < start && send.From < expiredUs
                    : send.Offset < trimmed.GetValueOrDefault(read.Partition) || send.Offset < latest.GetValueOrDefault(log.GetKey(send));
            problems.AddRange(Find(history, read, MayBeRemoved).Select(problem => $"{read.Partition}: {problem}"));
        }

        Assert.True(problems.Count == 0, $"{problems.Count} problems\n{string.Join('\n', problems.Take(40))}");
    }

    private static IEnumerable<string> Find(History history, FinalRead read, Func<Entry, bool> mayBeRemoved)
    {
        Fate GetFate(Entry send) => send.Txn.Length == 0 ? Fate.Committed : history.Transactions[send.Txn].Fate;

        if (read.Position < read.End)
        {
            yield return $"a read_committed consumer stops at {read.Position}, but the log ends at {read.End}";
        }

        var names = new HashSet<string>();
        foreach (var record in read.Records)
        {
            var send = history.Sends.GetValueOrDefault(record.Name);
            if (
                send is null
                || send.Partition != $"{read.Partition}"
                || (send.Result == Outcome.Ok && send.Offset != record.Offset)
                || !names.Add(record.Name)
            )
            {
                yield return $"{record.Name} is at {record.Offset}, but was not written there";
            }
            else if (GetFate(send) == Fate.Aborted)
            {
                yield return $"{record.Name} at {record.Offset} is visible, but was aborted";
            }
        }

        foreach (var send in history.Sends.Values.Where(send => send.Partition == $"{read.Partition}" && send.Result == Outcome.Ok))
        {
            if (GetFate(send) == Fate.Committed && !names.Contains(send.Value) && !mayBeRemoved(send))
            {
                yield return $"{send.Value} was acknowledged at offset {send.Offset}, but is missing";
            }
        }
    }
}
