using Barnabas.Base;
using Barnabas.Cluster.Controller.Policies;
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
        ControllerStateMachine stateMachine,
        AlterPartitionReassignmentsRequest request,
        Decision<MetadataRecord> decision
    ) =>
        new()
        {
            AllowReplicationFactorChange = request.AllowReplicationFactorChange,

            // Kafka returns an empty message for an empty request.
            ErrorMessage = request.Topics.Count == 0 ? "" : null,
            Responses = request.Topics.ConvertAll(topic => new AlterPartitionReassignmentsResponse.ReassignableTopicResponse
            {
                Name = topic.Name,
                Partitions = topic.Partitions.ConvertAll(partition =>
                {
                    var error = Alter(stateMachine, topic.Name, partition, request.AllowReplicationFactorChange, decision);
                    return new AlterPartitionReassignmentsResponse.ReassignablePartitionResponse
                    {
                        PartitionIndex = partition.PartitionIndex,
                        ErrorCode = error.Error,
                        ErrorMessage = error.Message,
                    };
                }),
            }),
        };

    /// <summary>Lists the ongoing reassignments of the named partitions, or of all partitions.</summary>
    public static ListPartitionReassignmentsResponse List(ControllerStateMachine stateMachine, ListPartitionReassignmentsRequest request)
    {
        var topics = stateMachine.Image.Topics;
        var requested = request.Topics?.Select(topic => (Topic: topics.Find(topic.Name), Indexes: topic.PartitionIndexes.AsEnumerable()))
            ?? topics.All.Select(topic => (Topic: (TopicImage?)topic, Indexes: Enumerable.Range(0, topic.Partitions.Length)));
        return new ListPartitionReassignmentsResponse
        {
            ErrorMessage = null,
            Topics =
            [
                .. from topic in requested
                let partitions = topic
                    .Indexes.Where(index => topic.Topic?.Find(index) is { } found && Reassignment.IsInProgress(found))
                    .ToList()
                where partitions.Count > 0
                select new ListPartitionReassignmentsResponse.OngoingTopicReassignment
                {
                    Name = topic.Topic!.Name,
                    Partitions = partitions.ConvertAll(index => DescribeOngoing(index, topic.Topic.Partitions[index])),
                },
            ],
        };
    }

    /// <summary>Completes the reassignments that have waited for an intact replica.</summary>
    public static object CompleteWaiting(ControllerStateMachine stateMachine, Decision<MetadataRecord> decision)
    {
        var (image, demotions) = (stateMachine.Image, stateMachine.Demotions);
        var election = new LeaderElection(image, stateMachine.Settings);
        foreach (var topic in image.Topics.All)
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                if (
                    topic.Partitions[i] is { RemovingReplicas.IsEmpty: false, Leader: not PartitionImage.NoLeader } partition
                    && !Reassignment.IsInProgress(Reassignment.CompleteIfReady(image, topic, i, partition, demotions))
                )
                {
                    election.ApplyIsr(topic, i, partition.Isr, partition.IsRecovering, demotions, decision);
                }
            }
        }

        return decision;
    }

    private static ListPartitionReassignmentsResponse.OngoingPartitionReassignment DescribeOngoing(int index, PartitionImage partition) =>
        new()
        {
            PartitionIndex = index,
            Replicas = [.. partition.Replicas],
            AddingReplicas = [.. partition.AddingReplicas],
            RemovingReplicas = [.. partition.RemovingReplicas],
        };

    private static ApiError Alter(
        ControllerStateMachine stateMachine,
        string name,
        AlterPartitionReassignmentsRequest.ReassignablePartition requested,
        bool mayChangeFactor,
        Decision<MetadataRecord> decision
    )
    {
        var (image, index, demotions) = (stateMachine.Image, requested.PartitionIndex, stateMachine.Demotions);
        var election = new LeaderElection(stateMachine.Image, stateMachine.Settings);
        if (image.Topics.Find(name) is not { } topic)
        {
            return new ApiError(ErrorCode.UnknownTopicOrPartition, $"There is no topic '{name}'. Check the name.");
        }

        if (topic.Find(index) is not { } partition)
        {
            return new ApiError(ErrorCode.UnknownTopicOrPartition, $"Unable to find partition {name}:{index}.");
        }

        // Even a stopped or damaged replica can have the only copy of some records, but not one that has yet to catch up.
        IReadOnlyList<int> kept = requested.Replicas is { } target ? target : Reassignment.GetOriginalReplicas(partition);
        var removesCopy = Reassignment.GetOriginalReplicas(partition).Union(partition.Isr).Except(kept).Any();
        if (removesCopy && kept.Count > 0 && kept.All(id => demotions.IsDamaged(topic, index, id)))
        {
            return new ApiError(
                ErrorCode.InvalidReplicaAssignment,
                $"The partition would keep only damaged replicas, on broker {string.Join(" and ", kept)}. "
                    + "Keep another replica, or wait for the repair. "
                    + "To give up the damaged records, set barnabas.healing.enable=false first."
            );
        }

        if (requested.Replicas is not { } replicas)
        {
            return !Reassignment.IsInProgress(partition) ? new ApiError(ErrorCode.NoReassignmentInProgress, null)
                : election.Assign(topic, index, Reassignment.Revert(image, partition), demotions, decision) ? ApiError.None
                : new ApiError(
                    ErrorCode.InvalidReplicaAssignment,
                    $"No original replica of {name}-{index} is in the ISR. Wait until one catches up, then cancel the reassignment."
                );
        }

        var expected = new ReplicaLists(index, 1, replicas.Count) { CurrentBrokers = partition.Replicas };
        var error = expected.Validate(image, [(index, replicas)]);
        error = error.IsNone ? TopicPolicy.FindError(policy => policy.CheckReassignment(image, name, partition, replicas)) : error;
        var factor = partition.Replicas.Length - partition.RemovingReplicas.Length;
        if (error.IsNone && !mayChangeFactor && replicas.Count != factor)
        {
            error = new ApiError(
                ErrorCode.InvalidReplicationFactor,
                $"The target has {replicas.Count} replicas. List {factor}, or allow a new replication factor."
            );
        }

        if (error.IsNone)
        {
            election.Assign(topic, index, Reassignment.Begin(image, partition, replicas), demotions, decision);
        }

        return error;
    }
}
