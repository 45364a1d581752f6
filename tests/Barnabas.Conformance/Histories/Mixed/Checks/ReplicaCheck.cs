using Barnabas.Client;
using Barnabas.Conformance.Histories.Mixed.Nodes;

namespace Barnabas.Conformance.Histories.Mixed.Checks;

/// <summary>Compares two logs of a partition in the range that both have. Each log is cleaned separately. Stateless.</summary>
internal static class ReplicaCheck
{
    /// <summary>Compares all replicas of topics that no client writes to, and returns the logs of the first node.</summary>
    public static Dictionary<TopicPartition, ReplicaLog> CompareAll(MixedCluster cluster, RoundTopics topics) =>
        topics.Partitions.ToDictionary(
            partition => partition,
            partition =>
            {
                var logs = cluster.Nodes.Select(node => cluster.ReadReplica(node, partition)).ToList();
                foreach (var other in logs.Skip(1))
                {
                    AssertIdentical(logs[0], other, isCompacted: partition.Topic == topics.Keyed);
                    AssertSameEpochs(logs[0], other);
                }

                return logs[0];
            }
        );

    /// <summary>Requires the same batches or, in compacted logs, the same record at each offset that both logs have kept.</summary>
    public static void AssertSameRecords(ReplicaLog expected, ReplicaLog actual, bool isCompacted)
    {
        if (isCompacted)
        {
            AssertSame(expected, actual, "records", log =>
                log.Records.Where(record => expected.Records.ContainsKey(record.Key) && actual.Records.ContainsKey(record.Key))
            );
        }
        else
        {
            AssertSame(expected, actual, "batches", log => log.Batches.Select(batch => KeyValuePair.Create(batch.Key, batch.Value.Hash)));
        }
    }

    /// <summary>Compares logs that no client writes to. Compaction must then have kept the same latest record of each key.</summary>
    public static void AssertIdentical(ReplicaLog expected, ReplicaLog actual, bool isCompacted)
    {
        Assert.True(actual.End >= expected.End, $"{actual.Name} ends at {actual.End}, but {expected.Name} ends at {expected.End}");
        AssertSameRecords(expected, actual, isCompacted);
        if (isCompacted)
        {
            AssertSame(expected, actual, "latest records", log =>
                log.Records.Where(record => log.Committed.Contains(record.Key))
                    .GroupBy(record => record.Value.Key, (_, records) => records.Last())
            );
        }
    }

    /// <summary>Requires the same leader epoch in each batch that both replicas have.</summary>
    public static void AssertSameEpochs(ReplicaLog expected, ReplicaLog actual) =>
        AssertSame(expected, actual, "leader epochs", log =>
            log.Batches.Where(batch => expected.Batches.ContainsKey(batch.Key) && actual.Batches.ContainsKey(batch.Key))
                .Select(batch => KeyValuePair.Create(batch.Key, batch.Value.LeaderEpoch))
        );

    private static void AssertSame<T>(
        ReplicaLog expected,
        ReplicaLog actual,
        string what,
        Func<ReplicaLog, IEnumerable<KeyValuePair<long, T>>> select
    )
    {
        var (from, to) = (Math.Max(expected.Start, actual.Start), Math.Min(expected.End, actual.End));
        var differences = Select(expected);
        differences.SymmetricExceptWith(Select(actual));
        Assert.True(
            differences.Count == 0,
            $"the {what} of {expected.Name} and {actual.Name} differ: "
                + string.Join(", ", differences.OrderBy(each => each.Offset).Take(6))
        );

        HashSet<(long Offset, T Item)> Select(ReplicaLog log) =>
            [.. select(log).Where(item => item.Key >= from && item.Key < to).Select(item => (item.Key, item.Value))];
    }
}
