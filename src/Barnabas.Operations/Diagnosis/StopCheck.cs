using Barnabas.Client.Administering;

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
                var remaining = partition.Isr.Except(nodes).Count();

                // The effective minimum ISR never exceeds the replication factor.
                var needed = Math.Min(getMinIsr(topic.Name), partition.Replicas.Count);
                if (remaining < partition.Isr.Count && remaining < Math.Max(needed, 1))
                {
                    yield return remaining == 0
                        ? $"{topic.Name}-{partition.Partition} would lose its last in-sync replica"
                        : $"{topic.Name}-{partition.Partition} would have {remaining} of the {needed} in-sync replicas that it needs";
                }
            }
        }
    }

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
                Partitions = [.. topic.Partitions.Where(each => each.Replicas.Except(each.Isr).Except(nodes).Any())],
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
}
