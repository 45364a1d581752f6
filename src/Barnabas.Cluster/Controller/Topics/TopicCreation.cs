using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
namespace Barnabas.Cluster.Controller.Topics;

/// <summary>Decides CreateTopics. Each topic succeeds or fails independently. Stateless.</summary>
public static class TopicCreation
{
    /// <summary>The maximum number of partitions that one request may create.</summary>
    public const int MaxPartitionsPerRequest = 10_000;

    /// <summary>Validates and creates the requested topics.</summary>
    public static CreateTopicsResponse Decide(
        ControllerStateMachine stateMachine, CreateTopicsRequest request, Decision<MetadataRecord> decision)
    {
        var response = new CreateTopicsResponse();
        var image = stateMachine.Image;
        var isExcessive = CountPartitions(stateMachine.Settings, request) > MaxPartitionsPerRequest;
        var created = 0;
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var duplicates = new HashSet<string>(request.Topics.Where(topic => !seen.Add(topic.Name)).Select(topic => topic.Name));
        foreach (var topic in request.Topics)
        {
            var isDuplicate = duplicates.Contains(topic.Name);
            if (isDuplicate && !seen.Remove(topic.Name))
            {
                continue;
            }

            var before = decision.Count;
            var result = new CreateTopicsResponse.CreatableTopicResult { Name = topic.Name, Configs = [] };
            var error = isDuplicate ? new ApiError(ErrorCode.InvalidRequest, "Duplicate topic name.")
                : isExcessive ? new ApiError(ErrorCode.PolicyViolation, "Excessively large number of partitions per request.")
                : Create(stateMachine, image, topic, decision, result, ref created);
            if (!error.IsNone || request.ValidateOnly)
            {
                decision.Truncate(before);
            }

            result.ErrorCode = error.Error;
            result.ErrorMessage = error.Message;
            response.Topics.Add(result);
        }

        return response;
    }

    private static long CountPartitions(ControllerSettings settings, CreateTopicsRequest request) => request.Topics.Sum(topic =>
        topic.Assignments.Count > 0 ? topic.Assignments.Count
            : topic.NumPartitions < 0 ? settings.DefaultPartitions : (long)topic.NumPartitions);

    private static ApiError Create(
        ControllerStateMachine stateMachine,
        MetadataImage image,
        CreateTopicsRequest.CreatableTopic topic,
        Decision<MetadataRecord> decision,
        CreateTopicsResponse.CreatableTopicResult result,
        ref int created)
    {
        var error = CheckName(image, topic.Name);
        if (!error.IsNone)
        {
            return error;
        }

        var id = NewId(stateMachine, image);
        decision.Add(new MetadataRecord(TopicRecord.RecordType, 0, new TopicRecord { Name = topic.Name, TopicId = id }));
        error = AddConfigs(stateMachine, topic, decision);
        if (!error.IsNone)
        {
            return error;
        }

        var placed = new List<List<int>>();
        error = Place(stateMachine, image, topic, placed);
        error = error.IsNone ? stateMachine.Settings.ValidateCapacity(created + placed.Count) : error;
        error = error.IsNone ? stateMachine.PartitionQuota.Acquire(placed.Count) : error;
        for (var partition = 0; error.IsNone && partition < placed.Count; partition++)
        {
            if (ReplicaPlacement.NewPartition(image, id, partition, placed[partition]) is { } record)
            {
                decision.Add(record);
                continue;
            }

            error = ReplicaPlacement.NoActiveReplica(partition);
        }

        if (error.IsNone)
        {
            result.TopicId = id;
            result.NumPartitions = placed.Count;
            result.ReplicationFactor = (short)placed[0].Count;
            created += placed.Count;
        }

        return error;
    }

    private static ApiError CheckName(MetadataImage image, string name)
    {
        if (name == TopicNames.ClusterMetadata)
        {
            return new ApiError(ErrorCode.InvalidRequest, $"Creation of internal topic {name} is prohibited.");
        }

        if (TopicNames.Validate(name) is { } problem)
        {
            return new ApiError(ErrorCode.InvalidTopicException, problem);
        }

        if (image.Topics.Find(name) is not null)
        {
            return new ApiError(ErrorCode.TopicAlreadyExists, $"Topic '{name}' already exists.");
        }

        return TopicNames.FindCollision(name, image.Topics) is { } other
            ? new ApiError(ErrorCode.InvalidTopicException, $"Topic '{name}' collides with existing topic: {other}")
            : ApiError.None;
    }

    private static Uuid NewId(ControllerStateMachine stateMachine, MetadataImage image)
    {
        while (true)
        {
            var id = stateMachine.Settings.Random.NextUuid();
            if (image.Topics.Find(id) is null)
            {
                return id;
            }
        }
    }

    private static ApiError AddConfigs(
        ControllerStateMachine stateMachine, CreateTopicsRequest.CreatableTopic topic, Decision<MetadataRecord> decision)
    {
        if (topic.Configs.Count == 0)
        {
            return ApiError.None;
        }

        // If a key is repeated, the last value wins, as in Kafka.
        var changes = new Dictionary<string, ConfigChange>(StringComparer.Ordinal);
        foreach (var config in topic.Configs)
        {
            if (config.Value is null)
            {
                return new ApiError(ErrorCode.InvalidConfig, $"Null value not supported for topic configs: {config.Name}");
            }

            changes[config.Name] = new ConfigChange(config.Name, ConfigChangeKind.Set, config.Value);
        }

        var resource = new ConfigResource(ConfigKind.Topic, topic.Name);
        return ConfigChanges.Add(stateMachine, resource, [.. changes.Values], decision);
    }

    private static ApiError Place(
        ControllerStateMachine stateMachine, MetadataImage image, CreateTopicsRequest.CreatableTopic topic, List<List<int>> placed)
    {
        if (topic.Assignments.Count > 0)
        {
            return PlaceManually(image, topic, placed);
        }

        if (topic.ReplicationFactor is < -1 or 0)
        {
            return new ApiError(
                ErrorCode.InvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.");
        }

        if (topic.NumPartitions is < -1 or 0)
        {
            return new ApiError(ErrorCode.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.");
        }

        var settings = stateMachine.Settings;
        var partitions = topic.NumPartitions == -1 ? settings.DefaultPartitions : topic.NumPartitions;
        var factor = topic.ReplicationFactor == -1 ? settings.DefaultReplicationFactor : topic.ReplicationFactor;
        return ReplicaPlacement.Place(image, settings.Random, partitions, factor, placed);
    }

    private static ApiError PlaceManually(MetadataImage image, CreateTopicsRequest.CreatableTopic topic, List<List<int>> placed)
    {
        if (topic.ReplicationFactor != -1)
        {
            return new ApiError(
                ErrorCode.InvalidRequest, "A manual partition assignment was specified, but replication factor was not set to -1.");
        }

        if (topic.NumPartitions != -1)
        {
            return new ApiError(
                ErrorCode.InvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.");
        }

        var byPartition = new SortedDictionary<int, List<int>>();
        int? factor = null;
        foreach (var assignment in topic.Assignments)
        {
            if (byPartition.ContainsKey(assignment.PartitionIndex))
            {
                return new ApiError(ErrorCode.InvalidReplicaAssignment,
                    $"Found multiple manual partition assignments for partition {assignment.PartitionIndex}");
            }

            var error = ReplicaPlacement.Validate(image, assignment.BrokerIds, factor);
            if (!error.IsNone)
            {
                return error;
            }

            factor = assignment.BrokerIds.Count;
            byPartition[assignment.PartitionIndex] = assignment.BrokerIds;
        }

        foreach (var (partition, replicas) in byPartition)
        {
            if (partition != placed.Count)
            {
                return new ApiError(ErrorCode.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence");
            }

            placed.Add(replicas);
        }

        return ApiError.None;
    }
}
