using Barnabas.Conformance.Histories.Mixed.Clients;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Histories.Checks;
using Barnabas.Histories.Model;

namespace Barnabas.Conformance.Histories.Mixed.Checks;

/// <summary>Completes the history of the topics that keep all their records, and runs the history checker on it. Stateless.</summary>
internal static class HistoryCheck
{
    private const string Who = "final/1";

    /// <summary>Fails if the history has an anomaly, and returns its activity.</summary>
    public static Coverage Run(OperationLog log, MixedCluster cluster, RoundTopics topics)
    {
        var partitions = RoundTopics.GetPartitions(topics.Events, topics.Copies).Select(partition => $"{partition}").ToHashSet();
        log.Add(new Entry { Op = Operation.Client, Who = Who });
        var fromUs = log.NowUs;
        var offsets = cluster.Call(admin => admin.Groups.GetOffsetsAsync(Copier.Group)).Where(each => each.Key.Topic == topics.Events);
        log.Add(
            new Entry
            {
                Op = Operation.Committed,
                Who = Who,
                From = fromUs,
                Group = Copier.Group,
                Offsets = offsets.ToDictionary(each => $"{each.Key}", each => each.Value.Offset),
            }
        );
        foreach (var isCommitted in (bool[])[true, false])
        {
            FinalRead
                .Read(cluster, isCommitted, topics.Events, topics.Copies)
                .ForEach(read =>
                    log.Add(
                        new Entry
                        {
                            Op = Operation.Final,
                            Who = Who,
                            Partition = $"{read.Partition}",
                            Committed = isCommitted,
                            Offset = read.Position,
                            End = read.End,
                            Records =
                            [
                                .. read
                                    .Records.Where(record => !DelayedWorkload.IsDelayed(record.Name))
                                    .Select(record => new ConsumedRecord($"{read.Partition}", record.Offset, record.Name)),
                            ],
                        }
                    )
                );
        }

        var history = new History([.. log.Entries.Where(entry => entry.Op != Operation.Send || partitions.Contains(entry.Partition))]);
        var anomalies = Checker.Find(history).Where(anomaly => !HistoryTests.IsAllowedInClusters(anomaly)).ToList();
        Assert.True(anomalies.Count == 0, $"{anomalies.Count} anomalies\n{string.Join('\n', anomalies.Take(40))}");
        return new Coverage(history);
    }
}
