using Barnabas.Messages;

namespace Barnabas.App.Commands.Cluster;

/// <summary>Finds the partitions and the quorum that would become unavailable if some nodes stopped. Stateless.</summary>
internal static class StopCheck
{
    // A running voter fetches from the leader at least twice a second.
    private const long MaxFetchAgeMs = 3_000;

    /// <summary>Returns a message for each partition whose ISR would fall below its minimum, ordered by topic and partition.</summary>
    /// <param name="nodes">The nodes to stop.</param>
    /// <param name="topics">All topics of the cluster.</param>
    /// <param name="getMinIsr">Returns the <c>min.insync.replicas</c> of a topic.</param>
    public static IEnumerable<string> CheckPartitions(
        IReadOnlyCollection<int> nodes, IEnumerable<MetadataResponse.MetadataResponseTopic> topics, Func<string, int> getMinIsr)
    {
        foreach (var topic in topics.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            foreach (var partition in topic.Partitions.OrderBy(partition => partition.PartitionIndex))
            {
                var remaining = partition.IsrNodes.Except(nodes).Count();

                // The effective minimum ISR never exceeds the replication factor.
                var needed = Math.Min(getMinIsr(topic.Name!), partition.ReplicaNodes.Count);
                if (remaining < partition.IsrNodes.Count && remaining < Math.Max(needed, 1))
                {
                    yield return remaining == 0 ? $"{topic.Name}-{partition.PartitionIndex} would lose its last in-sync replica"
                        : $"{topic.Name}-{partition.PartitionIndex} would have {remaining} of the {needed} in-sync replicas that it needs";
                }
            }
        }
    }

    /// <summary>Returns a message if the controller quorum would lose its majority, and null otherwise.</summary>
    /// <param name="nodes">The nodes to stop.</param>
    /// <param name="quorum">The quorum as its leader describes it.</param>
    public static string? CheckQuorum(IReadOnlyCollection<int> nodes, DescribeQuorumResponse.PartitionData quorum)
    {
        var voters = quorum.CurrentVoters;
        var now = voters.Max(voter => voter.LastFetchTimestamp);
        var missing = voters.Where(voter => nodes.Contains(voter.ReplicaId) || voter.LastFetchTimestamp < now - MaxFetchAgeMs)
            .Select(voter => voter.ReplicaId).Order().ToList();
        return 2 * (voters.Count - missing.Count) > voters.Count || !missing.Exists(nodes.Contains) ? null
            : $"the controller quorum would lose its majority: "
                + $"of the voters {string.Join(", ", voters.Select(voter => voter.ReplicaId).Order())}, "
                + $"these would be down: {string.Join(", ", missing)}";
    }
}
