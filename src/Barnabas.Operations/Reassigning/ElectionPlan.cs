using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Operations.Reassigning;

/// <summary>A partition whose leader an election changes. Immutable.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Leader">The current leader, or null.</param>
/// <param name="Candidates">The brokers among which the controller chooses.</param>
internal sealed record Election(TopicPartition Partition, int? Leader, IReadOnlyList<int> Candidates);

/// <summary>The partitions that need a leader election. Immutable.</summary>
/// <param name="Possible">The elections that have a candidate.</param>
/// <param name="Impossible">The partitions without one: the preferred replica is not in the ISR, or no replica is on a live broker.</param>
internal sealed record ElectionPlan(IReadOnlyList<Election> Possible, IReadOnlyList<TopicPartition> Impossible)
{
    /// <summary>Selects the partitions without their preferred leader or, for an unclean election, without any leader.</summary>
    public static ElectionPlan Create(
        ClusterInfo cluster,
        IEnumerable<(TopicPartition Name, PartitionInfo Info)> partitions,
        bool isUnclean
    )
    {
        var live = cluster.Brokers.Where(broker => !broker.IsFenced).Select(broker => broker.Id).ToHashSet();
        var elections = partitions
            .Where(each => isUnclean ? each.Info.Leader is null : each.Info.Leader != each.Info.Replicas[0])
            .Select(each => new Election(
                each.Name,
                each.Info.Leader,
                [.. (isUnclean ? each.Info.Replicas : each.Info.Replicas.Take(1).Intersect(each.Info.Isr)).Where(live.Contains)]
            ))
            .ToLookup(election => election.Candidates.Count > 0);
        return new ElectionPlan([.. elections[true]], [.. elections[false].Select(election => election.Partition)]);
    }
}
