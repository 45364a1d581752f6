using System.Collections.Immutable;
using Barnabas.Broker.Features;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Healing;

/// <summary>
/// Finds lost brokers and unclean elections in the metadata. Every broker reports them, because the affected node may have restarted by the
/// time that an operator looks. Owned by the metadata loop; any thread may list the conditions.
/// </summary>
/// <param name="broker">The broker.</param>
/// <param name="history">Receives the elections.</param>
/// <param name="hasSyncedBefore">Returns whether a local log synced its records before this start.</param>
internal sealed class ClusterIncidents(BrokerContext broker, ConditionHistory history, Func<TopicPartition, bool> hasSyncedBefore)
    : BrokerFeature
{
    private volatile ImmutableSortedSet<int> _lost = [];

    /// <inheritdoc/>
    public override void OnMetadata(MetadataDelta delta)
    {
        if (delta.BrokersChanged)
        {
            UpdateLost(delta.Before, delta.After);
        }

        var elections =
            from id in delta.ChangedTopics
            let before = delta.Before.Topics.Find(id)
            let after = delta.After.Topics.Find(id)
            where before is not null && after is not null
            from index in Enumerable.Range(0, Math.Min(before.Partitions.Length, after.Partitions.Length))
            where IsUnclean(before.Partitions[index], after.Partitions[index]) && MayHaveLostRecords(delta.After, after, index)
            orderby after.Partitions[index].IsLeaderSynced
            select DescribeElection(after, index);
        foreach (var election in elections.Take(ConditionHistory.MaxPerKind))
        {
            history.Record(election);
        }
    }

    /// <inheritdoc/>
    public override void ListConditions(List<Condition> conditions) =>
        conditions.AddRange(
            _lost.Select(id => new Condition(ConditionKind.PeerLost, $"broker {id}")
            {
                PeerId = id,
                Cause = $"broker {id} is down, hangs or is cut off",
                PastCause = $"broker {id} was down, hung or was cut off",
                Action = "the controller fenced the broker, so other in-sync replicas took over",
                Remedy = "check that broker's process, disks and network",
                FollowUp = "read that broker's log, unless you stopped it or another note names the cause",
            })
        );

    // One delta can contain both an election and the end of the leader's recovery.
    private static bool IsUnclean(PartitionImage before, PartitionImage after) =>
        after.Leader != PartitionImage.NoLeader && (before.HasNoCompleteReplica || (after.IsRecovering && !before.IsRecovering));

    // Only its broker knows whether a single replica has synced. If it has, its recovery reports any loss.
    private bool MayHaveLostRecords(MetadataImage image, TopicImage topic, int index) =>
        topic.Partitions[index] is not { Replicas: [var id], IsReelected: true }
        || (
            id == broker.Config.NodeId
            && !(hasSyncedBefore(new(topic.Name, index)) && broker.Live.GetLogConfig(image, topic.Name).SyncsRecords)
        );

    private static Condition DescribeElection(TopicImage topic, int index)
    {
        var (name, partition) = ($"{topic.Name}-{index}", topic.Partitions[index]);
        var cause = partition.IsReelected ? $"all replicas of {name} had crashed" : $"{name} had no available in-sync replica";
        var (risk, followUp) = partition switch
        {
            { IsLeaderSynced: true } => ("had synced all committed records", "nothing, unless producers use acks=0 or acks=1"),
            { IsReelected: true } => ("may lack records that were not flushed", "if hosts lost power, check for lost records"),
            _ => ("may lack acknowledged records", "check for lost records"),
        };
        return new(ConditionKind.UncleanElection, name)
        {
            Topic = topic.Name,
            Partition = index,
            Severity = partition.IsLeaderSynced ? ConditionSeverity.Warning : ConditionSeverity.Critical,
            Cause = cause,
            PastCause = cause,
            Action = $"the controller elected broker {partition.Leader}, which {risk}",
            Remedy = "",
            FollowUp = followUp,
        };
    }

    // A controller of Kafka or version 0.2.0 records no controlled shutdown for a broker that leads nothing, so that one counts as lost.
    private void UpdateLost(MetadataImage before, MetadataImage after)
    {
        var lost = after
            .Brokers.Values.Where(peer =>
                peer.IsFenced
                && peer.Id != broker.Config.NodeId
                && (
                    _lost.Contains(peer.Id)
                    || (!peer.IsInControlledShutdown && before.Brokers.Find(peer.Id) is { IsFenced: false, IsInControlledShutdown: false })
                )
            )
            .Select(peer => peer.Id)
            .ToImmutableSortedSet();
        if (!lost.SetEquals(_lost))
        {
            // The first refresh dates the end of a loss, and the second its start.
            history.Refresh();
            _lost = lost;
            history.Refresh();
        }
    }
}
