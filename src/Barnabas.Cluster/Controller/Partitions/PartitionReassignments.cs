using Barnabas.Base;
using Barnabas.Cluster.Controller.Topics;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>
/// Decides AlterPartitionReassignments and ListPartitionReassignments. Each partition succeeds or fails independently. Stateless.
/// </summary>
public static class PartitionReassignments
{
    /// <summary>Starts reassignments. A null replica list cancels the partition's reassignment.</summary>
    public static AlterPartitionReassignmentsResponse Decide(
        ControllerMachine machine, AlterPartitionReassignmentsRequest request, Decision<MetadataRecord> decision) => new()
        {
            AllowReplicationFactorChange = request.AllowReplicationFactorChange,

            // Kafka returns an empty message for an empty request.
            ErrorMessage = request.Topics.Count == 0 ? "" : null,
            Responses = request.Topics.ConvertAll(topic => new AlterPartitionReassignmentsResponse.ReassignableTopicResponse
            {
                Name = topic.Name,
                Partitions = topic.Partitions.ConvertAll(partition =>
                {
                    var refusal = Alter(machine, topic.Name, partition, request.AllowReplicationFactorChange, decision);
                    return new AlterPartitionReassignmentsResponse.ReassignablePartitionResponse
                    {
                        PartitionIndex = partition.PartitionIndex, ErrorCode = refusal.Error, ErrorMessage = refusal.Message,
                    };
                }),
            }),
        };

    /// <summary>Lists the ongoing reassignments of the named partitions, or of all partitions.</summary>
    public static ListPartitionReassignmentsResponse List(ControllerMachine machine, ListPartitionReassignmentsRequest request)
    {
        var topics = machine.Image.Topics;
        var asked = request.Topics?.Select(topic => (Topic: topics.Find(topic.Name), Indexes: topic.PartitionIndexes.AsEnumerable()))
            ?? topics.All.Select(topic => (Topic: (TopicImage?)topic, Indexes: Enumerable.Range(0, topic.Partitions.Length)));
        return new ListPartitionReassignmentsResponse
        {
            ErrorMessage = null,
            Topics = [.. from topic in asked
                         let partitions = topic.Indexes.Where(index => topic.Topic?.Find(index) is { } found && Reassignment.IsUnderWay(found)).ToList()
                         where partitions.Count > 0
                         select new ListPartitionReassignmentsResponse.OngoingTopicReassignment
                         {
                             Name = topic.Topic!.Name, Partitions = partitions.ConvertAll(index => Ongoing(index, topic.Topic.Partitions[index])),
                         }],
        };
    }

    private static ListPartitionReassignmentsResponse.OngoingPartitionReassignment Ongoing(int index, PartitionImage partition) => new()
    {
        PartitionIndex = index,
        Replicas = [.. partition.Replicas],
        AddingReplicas = [.. partition.AddingReplicas],
        RemovingReplicas = [.. partition.RemovingReplicas],
    };

    private static Refusal Alter(
        ControllerMachine machine, string name, AlterPartitionReassignmentsRequest.ReassignablePartition asked, bool mayChangeFactor,
        Decision<MetadataRecord> decision)
    {
        var (image, election) = (machine.Image, new LeaderElection(machine.Image, machine.Settings));
        if (image.Topics.Find(name) is not { } topic)
        {
            return new Refusal(ErrorCode.UnknownTopicOrPartition, $"Unable to find a topic named {name}.");
        }

        if (topic.Find(asked.PartitionIndex) is not { } partition)
        {
            return new Refusal(ErrorCode.UnknownTopicOrPartition, $"Unable to find partition {name}:{asked.PartitionIndex}.");
        }

        if (asked.Replicas is not { } replicas)
        {
            return !Reassignment.IsUnderWay(partition) ? new Refusal(ErrorCode.NoReassignmentInProgress, null)
                : election.Assign(topic, asked.PartitionIndex, Reassignment.Revert(image, partition), decision) ? Refusal.None
                : new Refusal(ErrorCode.InvalidReplicaAssignment,
                    $"Unable to revert partition assignment for {name}:{asked.PartitionIndex} because it would require an unclean leader election.");
        }

        var refusal = ReplicaPlacement.Check(image, replicas, null);
        var factor = partition.Replicas.Length - partition.RemovingReplicas.Length;
        if (refusal.IsNone && !mayChangeFactor && replicas.Count != factor)
        {
            refusal = new Refusal(ErrorCode.InvalidReplicationFactor, $"The replication factor is changed from {factor} to {replicas.Count}");
        }

        if (refusal.IsNone)
        {
            election.Assign(topic, asked.PartitionIndex, Reassignment.Begin(image, partition, replicas), decision);
        }

        return refusal;
    }
}
