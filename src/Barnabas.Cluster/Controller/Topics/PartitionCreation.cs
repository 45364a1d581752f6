using Barnabas.Base;
using Barnabas.Cluster.Controller.Policies;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>
/// Decides CreatePartitions. Each topic succeeds or fails independently. Topics that a policy links grow together. Stateless.
/// </summary>
public static class PartitionCreation
{
    /// <summary>Adds partitions to the requested topics.</summary>
    public static CreatePartitionsResponse Decide(
        ControllerStateMachine stateMachine,
        CreatePartitionsRequest request,
        Decision<MetadataRecord> decision
    )
    {
        var response = new CreatePartitionsResponse();
        var names = new HashSet<string>(StringComparer.Ordinal);
        var duplicates = new HashSet<string>(request.Topics.Where(topic => !names.Add(topic.Name)).Select(topic => topic.Name));
        var image = new RequestImage(stateMachine.Image);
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
                ? TopicCreation.RepeatedTopic(topic.Name)
                : Extend(stateMachine, image, request, topic, decision, ref added);
            if (error.IsNone)
            {
                image.Accept(decision.Records[before..]);
            }

            if (!error.IsNone || request.ValidateOnly)
            {
                decision.Truncate(before);
            }

            response.Results.Add(
                new CreatePartitionsResponse.CreatePartitionsTopicResult
                {
                    Name = topic.Name,
                    ErrorCode = error.Error,
                    ErrorMessage = error.Message,
                }
            );
        }

        return response;
    }

    /// <summary>Applies the rules for clients. The controller cannot, because it receives the same request from brokers.</summary>
    public static ApiError CheckClientRequest(MetadataImage image, CreatePartitionsRequest.CreatePartitionsTopic requested) =>
        FindGrowing(image, requested.Name, requested.Count)
            .Select(topic => TopicPolicy.FindError(policy => policy.CheckGrowthByClient(image, topic.Name)))
            .FirstOrDefault(error => !error.IsNone, ApiError.None);

    private static ApiError Extend(
        ControllerStateMachine stateMachine,
        RequestImage requestImage,
        CreatePartitionsRequest request,
        CreatePartitionsRequest.CreatePartitionsTopic requested,
        Decision<MetadataRecord> decision,
        ref int added
    )
    {
        if (stateMachine.Image.Topics.Find(requested.Name) is not { } topic)
        {
            return new ApiError(ErrorCode.UnknownTopicOrPartition, null);
        }

        var count = topic.Partitions.Length;
        if (requested.Count == count)
        {
            return new ApiError(ErrorCode.InvalidPartitions, $"The partition count is already {count}. Request a higher count.");
        }

        if (requested.Count < count)
        {
            return new ApiError(
                ErrorCode.InvalidPartitions,
                $"Topic {requested.Name} cannot shrink from {count} to {requested.Count} partitions. Request more than {count}."
            );
        }

        if (TopicPolicy.FindError(policy => policy.CheckGrowth(stateMachine.Image, requested.Name)) is { IsNone: false } rejection)
        {
            return rejection;
        }

        var growing = FindGrowing(requestImage.Current, requested.Name, requested.Count);
        var total = growing.Sum(other => (long)requested.Count - other.Partitions.Length);

        // Kafka has no limit here and can run out of memory. Apply the per-request limit of CreateTopics.
        if (added + total > TopicCreation.MaxPartitionsPerRequest)
        {
            return TopicCreation.ExcessivePartitions;
        }

        var error = stateMachine.Settings.ValidateCapacity(added + (int)total);
        for (var i = 0; error.IsNone && i < growing.Count; i++)
        {
            var name = growing[i].Name;
            var own = name == requested.Name ? requested : request.Topics.Find(t => t.Name == name && t.Count == requested.Count);
            error = AddPartitions(stateMachine, growing[i], requested.Count, own?.Assignments, decision);
            if (!error.IsNone && name != requested.Name)
            {
                return new ApiError(error.Error, $"The topic {name} must grow together with {requested.Name}, but cannot: {error.Message}");
            }
        }

        error = error.IsNone && total > 0 ? stateMachine.PartitionQuota.Acquire((int)total) : error;
        added += error.IsNone ? (int)total : 0;
        return error;
    }

    /// <summary>Returns the topic and those that are linked to it, if they have fewer than <paramref name="count"/> partitions.</summary>
    private static List<TopicImage> FindGrowing(MetadataImage image, string topic, int count)
    {
        var names = TopicPolicy.All.SelectMany(policy => policy.FindLinkedTopics(image, topic, count)).Prepend(topic);
        return [.. names.Distinct().Select(image.Topics.Find).OfType<TopicImage>().Where(found => found.Partitions.Length < count)];
    }

    private static ApiError AddPartitions(
        ControllerStateMachine stateMachine,
        TopicImage topic,
        int count,
        List<CreatePartitionsRequest.CreatePartitionsAssignment>? assignments,
        Decision<MetadataRecord> decision
    )
    {
        var image = stateMachine.Image;
        var first = topic.Partitions.Length;
        var factor = topic.Partitions[0].Replicas.Length;
        var placed = assignments?.ConvertAll(assignment => assignment.BrokerIds) ?? [];
        var error = assignments is not null
            ? new ReplicaLists(first, count - first, factor).Validate(image, [.. placed.Select((brokers, i) => (first + i, brokers))])
            : ReplicaPlacement.Place(image, stateMachine.Settings.Random, count - first, factor, placed);
        for (var i = 0; error.IsNone && i < placed.Count; i++)
        {
            if (ReplicaPlacement.NewPartition(image, topic.Id, first + i, placed[i]) is { } record)
            {
                decision.Add(record);
                continue;
            }

            error = ReplicaPlacement.NoActiveReplica(first + i);
        }

        return error;
    }
}
