using System.Globalization;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>
/// Adds the replicas that internal topics lack because they were created when the cluster had fewer brokers. Stateless. If the operator set
/// a replication factor, only partitions with a single replica are changed, because any other assignment is assumed to be the operator's
/// choice.
/// </summary>
public static class InternalTopicReplicas
{
    /// <summary>
    /// The maximum number of a topic's partitions that are reassigned concurrently. Their coordinators stay available during the
    /// reassignment.
    /// </summary>
    public const int MaxConcurrentReassignments = 5;

    /// <summary>Starts the next reassignments, if there are enough brokers.</summary>
    public static object Decide(ControllerStateMachine stateMachine, Decision<MetadataRecord> decision)
    {
        foreach (var settings in stateMachine.Settings.InternalTopics)
        {
            if (stateMachine.Image.Topics.Find(settings.Name) is { } topic)
            {
                AddReplicas(stateMachine, topic, settings, decision);
            }
        }

        return decision;
    }

    private static void AddReplicas(
        ControllerStateMachine stateMachine,
        TopicImage topic,
        InternalTopic settings,
        Decision<MetadataRecord> decision
    )
    {
        var image = stateMachine.Image;
        var brokers = image.Brokers.Values.Where(broker => broker.IsActive && !ReplicaPlacement.IsCordoned(image, broker)).ToList();
        var factor = settings.GetReplicationFactor(brokers.Count);
        var election = new LeaderElection(image, stateMachine.Settings);
        var spread = new ReplicaSpread(brokers, brokers, 0);
        var allowed = brokers.Count < factor ? 0 : MaxConcurrentReassignments - topic.Partitions.Count(Reassignment.IsInProgress);
        var started = 0;
        for (var i = 0; i < topic.Partitions.Length && started < allowed; i++)
        {
            var partition = topic.Partitions[i];
            var count = partition.Replicas.Length;
            if (
                count < factor
                && (count == 1 || settings.ConfiguredReplicationFactor is null)
                && !Reassignment.IsInProgress(partition)
                && brokers.FindIndex(broker => broker.Id == partition.Leader) is >= 0 and var leader
            )
            {
                // Rotate the replica list, so that the preferred leaders are spread over the brokers.
                List<int> replicas = [.. partition.Replicas.Union(spread.PlaceWithLeader(leader, factor)).Take(factor)];
                var first = i % factor;
                var desired = Reassignment.Begin(image, partition, [.. replicas[first..], .. replicas[..first]]);
                election.Assign(topic, i, desired, stateMachine.Demotions, decision);
                started++;
            }
        }

        // Raise min.insync.replicas only with the last reassignments, so that a value that the operator sets later is not overwritten.
        if (settings.HasDefaultMinIsr && started > 0 && started == topic.Partitions.Count(partition => partition.Replicas.Length < factor))
        {
            RaiseMinIsr(stateMachine, topic, InternalTopic.GetDefaultMinIsr(factor), decision);
        }
    }

    private static void RaiseMinIsr(ControllerStateMachine stateMachine, TopicImage topic, int minIsr, Decision<MetadataRecord> decision)
    {
        var resource = new ConfigResource(ConfigKind.Topic, topic.Name);
        if (stateMachine.Image.Configs.Find(resource, ClusterMinIsr.Key) == "1")
        {
            var change = new ConfigChange(ClusterMinIsr.Key, ConfigChangeKind.Set, minIsr.ToString(CultureInfo.InvariantCulture));
            ConfigChanges.Add(stateMachine, new RequestImage(stateMachine.Image), resource, [change], decision);
        }
    }
}
