using Barnabas.Client.Administering;
using Barnabas.Messages;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Finds the partitions and the quorum that would become unavailable if some nodes stopped. Stateless.</summary>
internal static class StopCheck
{
    /// <summary>Returns a message for each partition whose ISR would fall below its minimum, ordered by topic and partition.</summary>
    /// <param name="nodes">The nodes to stop.</param>
    /// <param name="topics">All topics of the cluster.</param>
    /// <param name="getMinIsr">Returns the <c>min.insync.replicas</c> of a topic.</param>
    public static IEnumerable<string> CheckPartitions(
        IReadOnlyCollection<int> nodes,
        IEnumerable<TopicInfo> topics,
        Func<string, int> getMinIsr
    )
    {
        foreach (var topic in topics.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            foreach (var partition in topic.Partitions)
            {
                var remaining = GetRemaining(partition, nodes).Count();

                // The effective minimum ISR never exceeds the replication factor.
                var needed = Math.Min(getMinIsr(topic.Name), partition.Replicas.Count);
                if (partition.Isr.Any(nodes.Contains) && remaining < Math.Max(needed, 1))
                {
                    yield return remaining == 0
                        ? $"{topic.Name}-{partition.Partition} would lose its last in-sync replica"
                        : $"{topic.Name}-{partition.Partition} would have {remaining} of the {needed} in-sync replicas that it needs";
                }
            }
        }
    }

    /// <summary>
    /// Returns a message for each partition that passes <see cref="CheckPartitions"/> only if its damaged replicas count as copies. A
    /// partition whose replicas are all damaged is exempt, because none of them is better than the others.
    /// </summary>
    /// <param name="nodes">The nodes to stop.</param>
    /// <param name="topics">All topics of the cluster.</param>
    /// <param name="getMinIsr">Returns the <c>min.insync.replicas</c> of a topic.</param>
    /// <param name="reports">The conditions of the running brokers.</param>
    public static IEnumerable<string> CheckDamage(
        IReadOnlyCollection<int> nodes,
        IEnumerable<TopicInfo> topics,
        Func<string, int> getMinIsr,
        IReadOnlyList<ConditionReport> reports
    )
    {
        foreach (
            var report in SelectRemaining(nodes, topics, reports).Where(each => each.LimitedKinds.Contains(ConditionKind.ReplicaDamaged))
        )
        {
            yield return $"broker {report.BrokerId} has more damaged replicas than it can list";
        }

        var damage = reports
            .SelectMany(report => report.GetCurrent(ConditionKind.ReplicaDamaged), (report, condition) => (report.BrokerId, condition))
            .ToLookup(each => (each.condition.Topic, each.condition.Partition), each => each.BrokerId);
        foreach (var topic in topics.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            foreach (var partition in topic.Partitions.Where(partition => damage.Contains((topic.Name, partition.Partition))))
            {
                var damaged = damage[(topic.Name, partition.Partition)].Intersect(partition.Replicas).Order().ToList();
                var intact = partition.Replicas.Except(damaged).ToList();
                var needed = Math.Max(1, Math.Min(getMinIsr(topic.Name), partition.Replicas.Count));
                var remaining = GetRemaining(partition, nodes).Intersect(intact).Count();
                var isReported = partition.Isr.Any(nodes.Contains) && GetRemaining(partition, nodes).Count() < needed;
                var losesCopy = intact.Exists(id => nodes.Contains(id) && (remaining == 0 || partition.Isr.Contains(id)));
                if (damaged.Count > 0 && losesCopy && remaining < needed && !isReported)
                {
                    yield return $"{topic.Name}-{partition.Partition} would have {remaining} of the {needed} intact in-sync replicas "
                        + $"that it needs, because it is damaged on broker {string.Join(" and ", damaged)}";
                }
            }
        }
    }

    /// <summary>
    /// Returns why the damage on a remaining in-sync replica of the nodes' partitions is unknown, or null. Apache Kafka and earlier
    /// versions never report damage, so their replicas count as intact.
    /// </summary>
    public static string? FindUnknownDamage(
        IReadOnlyCollection<int> nodes,
        IEnumerable<TopicInfo> topics,
        IEnumerable<ConditionReport> reports
    ) =>
        SelectRemaining(nodes, topics, reports).FirstOrDefault(report => !report.HasResponded) is { } silent
            ? $"cannot check broker {silent.BrokerId} for damaged replicas: {silent.Error}"
            : null;

    /// <summary>
    /// Returns whether a problem would lessen if the other replicas and voters caught up. That of a single replica, for example, would not.
    /// </summary>
    public static bool CanImprove(
        IReadOnlyCollection<int> nodes,
        IEnumerable<TopicInfo> topics,
        Func<string, int> getMinIsr,
        QuorumInfo quorum
    )
    {
        var lagging = topics.Select(topic =>
            topic with
            {
                Partitions = [.. topic.Partitions.Where(each => each.Replicas.Except(GetRemaining(each, nodes)).Except(nodes).Any())],
            }
        );
        return CheckPartitions(nodes, lagging, getMinIsr).Any()
            || (
                CheckQuorum(nodes, quorum) is not null
                && quorum.Voters.Any(voter => !nodes.Contains(voter.Id) && !quorum.IsAvailable(voter))
            );
    }

    /// <summary>Returns a message if the controller quorum would lose its majority, and null otherwise.</summary>
    /// <param name="nodes">The nodes to stop.</param>
    /// <param name="quorum">The quorum as its leader describes it.</param>
    public static string? CheckQuorum(IReadOnlyCollection<int> nodes, QuorumInfo quorum)
    {
        var voters = quorum.Voters;
        var missing = voters
            .Where(voter => nodes.Contains(voter.Id) || !quorum.IsAvailable(voter))
            .Select(voter => voter.Id)
            .Order()
            .ToList();
        return 2 * (voters.Count - missing.Count) > voters.Count || !missing.Exists(nodes.Contains)
            ? null
            : $"the controller quorum would lose its majority: "
                + $"of the voters {string.Join(", ", voters.Select(voter => voter.Id).Order())}, "
                + $"these would be down: {string.Join(", ", missing)}";
    }

    private static IEnumerable<ConditionReport> SelectRemaining(
        IReadOnlyCollection<int> nodes,
        IEnumerable<TopicInfo> topics,
        IEnumerable<ConditionReport> reports
    )
    {
        var needed = topics
            .SelectMany(topic => topic.Partitions)
            .Where(partition => partition.Isr.Any(nodes.Contains))
            .SelectMany(partition => partition.Isr.Except(nodes))
            .ToHashSet();
        return reports.Where(report => needed.Contains(report.BrokerId));
    }

    // A controller of Kafka admits offline replicas to the ISR, but does not elect them.
    private static IEnumerable<int> GetRemaining(PartitionInfo partition, IEnumerable<int> stopped) =>
        partition.Isr.Except(stopped).Except(partition.Offline);
}
