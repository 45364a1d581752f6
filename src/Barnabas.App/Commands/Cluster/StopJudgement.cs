using Barnabas.Messages;

namespace Barnabas.App.Commands.Cluster;

/// <summary>Says what a cluster would lack without some of its nodes. Stateless.</summary>
internal static class StopJudgement
{
    // Voters ask the leader at least every half second.
    private const long SilentMs = 3_000;

    /// <summary>Partitions that would have too few replicas in sync, a sentence each, by topic and number.</summary>
    /// <param name="nodes">Those that are to stop.</param>
    /// <param name="topics">All of the cluster.</param>
    /// <param name="minInSync">Of a topic, its <c>min.insync.replicas</c>.</param>
    public static IEnumerable<string> OfPartitions(
        IReadOnlyCollection<int> nodes, IEnumerable<MetadataResponse.MetadataResponseTopic> topics, Func<string, int> minInSync)
    {
        foreach (var topic in topics.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            foreach (var partition in topic.Partitions.OrderBy(partition => partition.PartitionIndex))
            {
                var left = partition.IsrNodes.Except(nodes).Count();

                // More replicas than there are cannot be asked for.
                var needed = Math.Min(minInSync(topic.Name!), partition.ReplicaNodes.Count);
                if (left < partition.IsrNodes.Count && left < Math.Max(needed, 1))
                {
                    yield return left == 0 ? $"{topic.Name}-{partition.PartitionIndex} would lose its last replica in sync"
                        : $"{topic.Name}-{partition.PartitionIndex} would have {left} in sync of the {needed} replicas that it needs";
                }
            }
        }
    }

    /// <summary>Why the quorum could not decide any more; null when it could.</summary>
    /// <param name="nodes">Those that are to stop.</param>
    /// <param name="quorum">As its leader describes it.</param>
    public static string? OfQuorum(IReadOnlyCollection<int> nodes, DescribeQuorumResponse.PartitionData quorum)
    {
        var voters = quorum.CurrentVoters;
        var now = voters.Max(voter => voter.LastFetchTimestamp);
        var missing = voters.Where(voter => nodes.Contains(voter.ReplicaId) || voter.LastFetchTimestamp < now - SilentMs)
            .Select(voter => voter.ReplicaId).Order().ToList();
        return 2 * (voters.Count - missing.Count) > voters.Count || !missing.Exists(nodes.Contains) ? null
            : $"the quorum would miss {string.Join(", ", missing)} of its voters {string.Join(", ", voters.Select(voter => voter.ReplicaId).Order())}, and "
                + "could not decide anything";
    }
}
