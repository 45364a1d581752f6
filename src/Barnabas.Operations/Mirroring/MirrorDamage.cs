using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.Text;

namespace Barnabas.Operations.Mirroring;

/// <summary>Finds mirror topics that only their source may be able to repair. Stateless.</summary>
internal static class MirrorDamage
{
    /// <summary>Requests the conditions of the topics' in-sync replicas, and returns the result of <see cref="Find"/>.</summary>
    public static async Task<List<(string Topic, string Problem)>> ReadAsync(
        Admin admin,
        List<TopicInfo> topics,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var ids = topics.SelectMany(topic => topic.Partitions).SelectMany(partition => partition.Isr).ToHashSet();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout / 2);
        try
        {
            var cluster = await admin.Cluster.DescribeBrokersAsync(limit.Token).ConfigureAwait(false);
            var brokers = cluster.Brokers.Where(broker => ids.Contains(broker.Id));
            return Find(
                topics,
                await ConditionReport.ReadAsync(brokers, admin.Core.Settings, timeout / 2, cancellationToken).ConfigureAwait(false)
            );
        }
        catch (Exception error) when (error is BarnabasException or OperationCanceledException)
        {
            // Only known damage affects a promotion.
            cancellationToken.ThrowIfCancellationRequested();
            return [];
        }
    }

    /// <summary>
    /// Returns the topics with a partition whose in-sync replicas are all damaged. A replica counts as intact if its broker reports no
    /// conditions, and as damaged if its broker has more damaged replicas than it can list.
    /// </summary>
    public static List<(string Topic, string Problem)> Find(IEnumerable<TopicInfo> topics, IReadOnlyList<ConditionReport> reports)
    {
        var limited = reports
            .Where(report => report.LimitedKinds.Contains(ConditionKind.ReplicaDamaged))
            .Select(report => report.BrokerId)
            .ToList();
        var damage = reports
            .SelectMany(report => report.GetCurrent(ConditionKind.ReplicaDamaged), (report, condition) => (report.BrokerId, condition))
            .ToLookup(each => (each.condition.Topic, each.condition.Partition), each => each.BrokerId);
        List<(string, string)> found = [];
        foreach (var topic in topics)
        {
            IEnumerable<int> ListUnreported(PartitionInfo partition) => partition.Isr.Except(damage[(topic.Name, partition.Partition)]);
            var partitions = topic.Partitions.Where(each => each.Isr.Count > 0 && ListUnreported(each).All(limited.Contains)).ToList();
            if (partitions.Count > 0)
            {
                var names = Wording.List(partitions.Select(each => $"{topic.Name}-{each.Partition}"));
                var verb = partitions.SelectMany(ListUnreported).Any() ? "may be" : "is";
                found.Add((topic.Name, $"every in-sync replica of {names} {verb} damaged"));
            }
        }

        return found;
    }
}
