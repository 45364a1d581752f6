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
        var image = stateMachine.Image;
        var election = new LeaderElection(stateMachine.Image, stateMachine.Settings);
        if (image.Topics.Find(name) is not { } topic)
        {
            return new ApiError(ErrorCode.UnknownTopicOrPartition, $"There is no topic '{name}'. Check the name.");
        }

        if (topic.Find(requested.PartitionIndex) is not { } partition)
        {
            return new ApiError(ErrorCode.UnknownTopicOrPartition, $"Unable to find partition {name}:{requested.PartitionIndex}.");
        }

        if (CheckCopies(stateMachine, topic, requested) is { IsNone: false } damaged)
        {
            return damaged;
        }

        if (requested.Replicas is not { } replicas)
        {
            return !Reassignment.IsInProgress(partition) ? new ApiError(ErrorCode.NoReassignmentInProgress, null)
                : election.Assign(topic, requested.PartitionIndex, Reassignment.Revert(image, partition), decision) ? ApiError.None
                : new ApiError(
                    ErrorCode.InvalidReplicaAssignment,
                    $"No original replica of {name}-{requested.PartitionIndex} is in the ISR. Wait until one catches up, "
                        + "then cancel the reassignment."
                );
        }

        var expected = new ReplicaLists(requested.PartitionIndex, 1, replicas.Count) { CurrentBrokers = partition.Replicas };
        var error = expected.Validate(image, [(requested.PartitionIndex, replicas)]);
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
            election.Assign(topic, requested.PartitionIndex, Reassignment.Begin(image, partition, replicas), decision);
        }

        return error;
    }

    // Even a stopped or damaged replica can have the only copy of some records, but not one that has yet to catch up. IsrChanges checks a
    // reassignment that completes later.
    private static ApiError CheckCopies(
        ControllerStateMachine stateMachine,
        TopicImage topic,
        AlterPartitionReassignmentsRequest.ReassignablePartition requested
    )
    {
        var (index, demotions) = (requested.PartitionIndex, stateMachine.Demotions);
        var partition = topic.Partitions[index];
        var original = Reassignment.GetOriginalReplicas(partition);
        IReadOnlyList<int> kept = requested.Replicas is { } target ? target : original;
        if (kept.Count == 0 || !original.Union(partition.Isr).Except(kept).Any())
        {
            return ApiError.None;
        }

        if (kept.All(id => demotions.IsDamaged(topic, index, id)))
        {
            return new ApiError(
                ErrorCode.InvalidReplicaAssignment,
                $"The partition would keep only damaged replicas, on broker {string.Join(" and ", kept)}. "
                    + "Keep another replica, or wait for the repair. "
                    + "To give up the damaged records, set barnabas.healing.enable=false first."
            );
        }

        return kept.All(id => partition.Isr.Contains(id) && demotions.MayBeDamaged(stateMachine.Image, topic, index, id))
            ? new ApiError(
                ErrorCode.ReplicaNotAvailable,
                "The controller is new, and does not know yet whether the remaining replicas are intact. Retry in a few seconds."
            )
            : ApiError.None;
    }
}
