using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
namespace Barnabas.Cluster.Controller.Topics;

/// <summary>Decides CreatePartitions. Each topic succeeds or fails independently. Stateless.</summary>
public static class PartitionCreation
{
    /// <summary>Adds partitions to the requested topics.</summary>
    public static CreatePartitionsResponse Decide(
        ControllerStateMachine stateMachine, CreatePartitionsRequest request, Decision<MetadataRecord> decision)
    {
        var response = new CreatePartitionsResponse();
        var names = new HashSet<string>(StringComparer.Ordinal);
        var duplicates = new HashSet<string>(request.Topics.Where(topic => !names.Add(topic.Name)).Select(topic => topic.Name));
        var added = 0;
        foreach (var topic in request.Topics)
        {
            var isDuplicate = duplicates.Contains(topic.Name);
            if (isDuplicate && !names.Remove(topic.Name))
            {
                continue;
            }

            var before = decision.Count;
            var error = isDuplicate
                ? new ApiError(ErrorCode.InvalidRequest, "Duplicate topic name.")
                : Extend(stateMachine, topic, decision, ref added);
            if (!error.IsNone || request.ValidateOnly)
            {
                decision.Truncate(before);
            }

            response.Results.Add(new CreatePartitionsResponse.CreatePartitionsTopicResult
            {
                Name = topic.Name, ErrorCode = error.Error, ErrorMessage = error.Message,
            });
        }

        return response;
    }

    private static ApiError Extend(
        ControllerStateMachine stateMachine,
        CreatePartitionsRequest.CreatePartitionsTopic requested,
        Decision<MetadataRecord> decision,
        ref int added)
    {
        var image = stateMachine.Image;
        if (image.Topics.Find(requested.Name) is not { } topic)
        {
            return new ApiError(ErrorCode.UnknownTopicOrPartition, null);
        }

        var (count, additional) = (topic.Partitions.Length, requested.Count - topic.Partitions.Length);
        if (additional == 0)
        {
            return new ApiError(ErrorCode.InvalidPartitions, $"Topic already has {count} partition(s).");
        }

        if (additional < 0)
        {
            return new ApiError(ErrorCode.InvalidPartitions,
                $"The topic {requested.Name} currently has {count} partition(s); {requested.Count} would not be an increase.");
        }

        // Kafka has no limit here and can run out of memory. Apply the per-request limit of CreateTopics.
        if ((added += additional) > TopicCreation.MaxPartitionsPerRequest)
        {
            return new ApiError(ErrorCode.PolicyViolation, "Excessively large number of partitions per request.");
        }

        if (stateMachine.Settings.ValidateCapacity(added) is { IsNone: false } capacityError)
        {
            added -= additional;
            return capacityError;
        }

        var placed = new List<List<int>>();
        var error = requested.Assignments is { } assignments
            ? PlaceManually(image, topic, assignments, additional, placed)
            : ReplicaPlacement.Place(image, stateMachine.Settings.Random, additional, topic.Partitions[0].Replicas.Length, placed);
        error = error.IsNone ? stateMachine.PartitionQuota.Acquire(additional) : error;
        for (var i = 0; error.IsNone && i < placed.Count; i++)
        {
            if (ReplicaPlacement.NewPartition(image, topic.Id, count + i, placed[i]) is { } record)
            {
                decision.Add(record);
                continue;
            }

            error = ReplicaPlacement.NoActiveReplica(count + i);
        }

        return error;
    }

    private static ApiError PlaceManually(
        MetadataImage image,
        TopicImage topic,
        List<CreatePartitionsRequest.CreatePartitionsAssignment> assignments,
        int additional,
        List<List<int>> placed)
    {
        if (assignments.Count != additional)
        {
            return new ApiError(ErrorCode.InvalidReplicaAssignment,
                $"Attempted to add {additional} additional partition(s), but only {assignments.Count} assignment(s) were specified.");
        }

        foreach (var assignment in assignments)
        {
            var error = ReplicaPlacement.Validate(image, assignment.BrokerIds, topic.Partitions[0].Replicas.Length);
            if (!error.IsNone)
            {
                return error;
            }

            placed.Add(assignment.BrokerIds);
        }

        return ApiError.None;
    }
}
