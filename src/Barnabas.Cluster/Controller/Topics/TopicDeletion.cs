using Barnabas.Base;
using Barnabas.Cluster.Controller.Policies;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>Decides DeleteTopics, by name or by ID. Stateless.</summary>
public static class TopicDeletion
{
    /// <summary>Deletes the requested topics. <paramref name="version"/> is the request's API version.</summary>
    public static DeleteTopicsResponse Decide(
        ControllerStateMachine stateMachine,
        DeleteTopicsRequest request,
        short version,
        Decision<MetadataRecord> decision
    )
    {
        var response = new DeleteTopicsResponse();
        var requested =
            version >= 6
                ? request.Topics.ConvertAll(topic => (topic.Name, Id: topic.TopicId))
                : request.TopicNames.ConvertAll(name => ((string?)name, Id: Uuid.Zero));
        var names = CountOccurrences(requested.Where(topic => topic.Item1 is not null).Select(topic => topic.Item1!));
        var ids = CountOccurrences(requested.Where(topic => topic.Item1 is null).Select(topic => topic.Id));
        var deleted = new HashSet<Uuid>();
        foreach (var (name, id) in requested)
        {
            var isDuplicate = name is not null ? names[name] != 1 : id != Uuid.Zero && ids[id] != 1;
            if (isDuplicate && (name is not null ? names[name] < 0 : ids[id] < 0))
            {
                continue;
            }

            var result = new DeleteTopicsResponse.DeletableTopicResult { Name = name, TopicId = id };
            if (isDuplicate)
            {
                MarkReported(names, ids, name, id);
                var field = name is not null ? "name" : "id";
                result.ErrorCode = ErrorCode.InvalidRequest;
                result.ErrorMessage = $"Duplicate topic {field}.";
            }
            else
            {
                var error = Delete(stateMachine, name, id, version, decision, deleted, result);
                result.ErrorCode = error.Error;
                result.ErrorMessage = error.Message;
            }

            response.Responses.Add(result);
        }

        return response;
    }

    private static ApiError Delete(
        ControllerStateMachine stateMachine,
        string? name,
        Uuid id,
        short version,
        Decision<MetadataRecord> decision,
        HashSet<Uuid> deleted,
        DeleteTopicsResponse.DeletableTopicResult result
    )
    {
        if (!stateMachine.Settings.CanDeleteTopics)
        {
            return version < 3
                ? new ApiError(ErrorCode.InvalidRequest, "delete.topic.enable is false. Set it to true to delete topics.")
                : new ApiError(ErrorCode.TopicDeletionDisabled, "Topic deletion is disabled.");
        }

        if (name is not null && id != Uuid.Zero)
        {
            return new ApiError(ErrorCode.InvalidRequest, "The topic is identified twice. Remove either its name or its ID.");
        }

        if (name is null && id == Uuid.Zero)
        {
            return new ApiError(ErrorCode.InvalidRequest, "The request identifies no topic. Give a name or an ID.");
        }

        var topics = stateMachine.Image.Topics;
        var topic = name is not null ? topics.Find(name) : topics.Find(id);
        if (topic is null)
        {
            return name is not null
                ? new ApiError(ErrorCode.UnknownTopicOrPartition, "No topic has this name. List the topics to check it.")
                : new ApiError(ErrorCode.UnknownTopicId, "No topic has this ID. List the topics to find the current ID.");
        }

        if (UnenforcedPolicies.CheckDeletion(stateMachine.Image, topic.Name) is { IsNone: false } violation)
        {
            return violation;
        }

        if (stateMachine.PartitionQuota.Acquire(topic.Partitions.Length) is { IsNone: false } error)
        {
            return error;
        }

        result.Name = topic.Name;
        result.TopicId = topic.Id;
        if (deleted.Add(topic.Id))
        {
            decision.Add(new MetadataRecord(RemoveTopicRecord.RecordType, 0, new RemoveTopicRecord { TopicId = topic.Id }));
            foreach (var backup in stateMachine.Image.Configs.Backups.FindAll(topic.Id))
            {
                decision.Add(ImageRecords.CreateBackup(topic.Id, backup.Key, null));
            }

            foreach (var record in DetachedTopics.Remove(stateMachine.Image, topic))
            {
                decision.Add(record);
            }
        }

        return ApiError.None;
    }

    private static Dictionary<T, int> CountOccurrences<T>(IEnumerable<T> items)
        where T : notnull
    {
        var counts = new Dictionary<T, int>();
        foreach (var item in items)
        {
            counts[item] = counts.GetValueOrDefault(item) + 1;
        }

        return counts;
    }

    // A duplicate topic gets a single result.
    private static void MarkReported(Dictionary<string, int> names, Dictionary<Uuid, int> ids, string? name, Uuid id)
    {
        if (name is not null)
        {
            names[name] = -1;
        }
        else
        {
            ids[id] = -1;
        }
    }
}
