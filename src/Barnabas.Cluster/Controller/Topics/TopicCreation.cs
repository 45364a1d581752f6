using Barnabas.Base;
using Barnabas.Cluster.Controller.Policies;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>Decides CreateTopics. Each topic succeeds or fails independently. Stateless.</summary>
public static class TopicCreation
{
    /// <summary>The maximum number of partitions that one request may create.</summary>
    public const int MaxPartitionsPerRequest = 10_000;

    /// <summary>The error for a request that exceeds <see cref="MaxPartitionsPerRequest"/>.</summary>
    internal static readonly ApiError ExcessivePartitions = new(
        ErrorCode.PolicyViolation,
        "The request creates too many partitions. Split it into smaller requests."
    );

    /// <summary>Validates and creates the requested topics.</summary>
    public static CreateTopicsResponse Decide(
        ControllerStateMachine stateMachine,
        CreateTopicsRequest request,
        Decision<MetadataRecord> decision
    )
    {
        var image = new RequestImage(stateMachine.Image);
        var isExcessive = CountPartitions(stateMachine.Settings, request) > MaxPartitionsPerRequest;
        var names = new DirectoryNameCheck(stateMachine.Settings, stateMachine.Image);
        var created = 0;
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var duplicates = new HashSet<string>(request.Topics.Where(topic => !seen.Add(topic.Name)).Select(topic => topic.Name));
        var topics = request.Topics.DistinctBy(topic => topic.Name).ToList();
        var response = new CreateTopicsResponse
        {
            Topics = topics.ConvertAll(topic => new CreateTopicsResponse.CreatableTopicResult { Name = topic.Name, Configs = [] }),
        };

        // Dependent topics come last, because the same request may create their dependencies.
        foreach (var (topic, result) in topics.Zip(response.Topics).OrderBy(pair => FindDependency(pair.First) is not null))
        {
            var before = decision.Count;
            var error =
                duplicates.Contains(topic.Name) ? RepeatedTopic(topic.Name)
                : isExcessive ? ExcessivePartitions
                : Create(stateMachine, image, names, topic, decision, result, ref created);
            if (error.IsNone)
            {
                image.Accept(decision.Records[before..]);
                names.Add(topic.Name);
            }

            if (!error.IsNone || request.ValidateOnly)
            {
                decision.Truncate(before);
            }

            result.ErrorCode = error.Error;
            result.ErrorMessage = error.Message;
        }

        return response;
    }

    /// <summary>The error for a topic that a request lists more than once.</summary>
    internal static ApiError RepeatedTopic(string name) =>
        new(ErrorCode.InvalidRequest, $"The request repeats topic '{name}'. List it once.");

    private static string? FindDependency(CreateTopicsRequest.CreatableTopic topic) =>
        TopicPolicy.All.Select(policy => policy.FindDependency(topic)).FirstOrDefault(name => name is not null);

    private static long CountPartitions(ControllerSettings settings, CreateTopicsRequest request) =>
        request.Topics.Sum(topic =>
            topic.Assignments.Count > 0 ? topic.Assignments.Count
            : topic.NumPartitions < 0 ? settings.DefaultPartitions
            : (long)topic.NumPartitions
        );

    private static ApiError Create(
        ControllerStateMachine stateMachine,
        RequestImage requestImage,
        DirectoryNameCheck names,
        CreateTopicsRequest.CreatableTopic topic,
        Decision<MetadataRecord> decision,
        CreateTopicsResponse.CreatableTopicResult result,
        ref int created
    )
    {
        var image = stateMachine.Image;
        var error = CheckName(image, names, topic.Name);
        if (!error.IsNone)
        {
            return error;
        }

        var id = NewId(stateMachine, image);
        decision.Add(new MetadataRecord(TopicRecord.RecordType, 0, new TopicRecord { Name = topic.Name, TopicId = id }));
        error = AddConfigs(stateMachine, requestImage, topic, id, decision);
        if (!error.IsNone)
        {
            return error;
        }

        var placed = new List<List<int>>();
        var dependency = FindDependency(topic) is { } name ? requestImage.Current.Topics.Find(name) : null;
        error = Place(stateMachine, image, topic, dependency?.Partitions.Length ?? GetDefaultPartitions(stateMachine, topic.Name), placed);
        error = error.IsNone ? TopicPolicy.FindError(policy => policy.CheckCreation(requestImage, topic, placed.Count)) : error;
        error = error.IsNone && created + placed.Count > MaxPartitionsPerRequest ? ExcessivePartitions : error;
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

    private static int GetDefaultPartitions(ControllerStateMachine stateMachine, string topic) =>
        Math.Max(
            stateMachine.Settings.DefaultPartitions,
            TopicPolicy.All.Max(policy => policy.GetMinDefaultPartitions(stateMachine.Image, topic))
        );

    private static ApiError CheckName(MetadataImage image, DirectoryNameCheck names, string name)
    {
        if (name == TopicNames.ClusterMetadata)
        {
            return new ApiError(ErrorCode.InvalidRequest, $"'{name}' is reserved for the metadata log. Choose another name.");
        }

        if (TopicNames.Validate(name) is { } problem)
        {
            return new ApiError(ErrorCode.InvalidTopicException, problem);
        }

        if (image.Topics.Find(name) is not null)
        {
            return new ApiError(ErrorCode.TopicAlreadyExists, $"Topic '{name}' already exists.");
        }

        if (names.Validate(name) is { } reason)
        {
            return new ApiError(ErrorCode.InvalidTopicException, reason);
        }

        return TopicNames.FindCollision(name, image.Topics) is { } other
            ? new ApiError(
                ErrorCode.InvalidTopicException,
                $"'{name}' collides with '{other}', because metric names treat '.' and '_' alike. Choose another name."
            )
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
        ControllerStateMachine stateMachine,
        RequestImage image,
        CreateTopicsRequest.CreatableTopic topic,
        Uuid id,
        Decision<MetadataRecord> decision
    )
    {
        // With the brokers' default retention, an internal topic that a client creates would lose its state.
        var changes = (InternalTopics.Find(topic.Name)?.FixedConfigs ?? [])
            .Where(each => !topic.Configs.Exists(config => config.Name == each.Key))
            .ToDictionary(each => each.Key, each => new ConfigChange(each.Key, ConfigChangeKind.Set, each.Value), StringComparer.Ordinal);
        if (topic.Configs.Count + changes.Count == 0)
        {
            return ApiError.None;
        }

        // If a key is repeated, the last value wins, as in Kafka.
        foreach (var config in topic.Configs)
        {
            if (config.Value is null)
            {
                return new ApiError(ErrorCode.InvalidConfig, $"{config.Name} has no value. Give one, or omit the key.");
            }

            var key = ValidationKeys.GetStoredName(config.Name);
            changes[key] = new ConfigChange(key, ConfigChangeKind.Set, config.Value);
        }

        var resource = new ConfigResource(ConfigKind.Topic, topic.Name);
        return ConfigChanges.Add(stateMachine, image, resource, [.. changes.Values], decision, id);
    }

    private static ApiError Place(
        ControllerStateMachine stateMachine,
        MetadataImage image,
        CreateTopicsRequest.CreatableTopic topic,
        int defaultPartitions,
        List<List<int>> placed
    )
    {
        var lists = topic.Assignments.ConvertAll(each => (Partition: each.PartitionIndex, Brokers: each.BrokerIds));
        placed.AddRange(lists.OrderBy(list => list.Partition).Select(list => list.Brokers));
        int? count = topic.NumPartitions == -1 ? null : topic.NumPartitions;
        int? factor = topic.ReplicationFactor == -1 ? null : topic.ReplicationFactor;
        var settings = stateMachine.Settings;

        // A request gives either lists or numbers. The error codes are those that ReplicaListTests has recorded.
        return (lists, count, factor) switch
        {
            ([], null or > 0, null or > 0) => ReplicaPlacement.Place(
                image,
                settings.Random,
                count ?? defaultPartitions,
                factor ?? settings.DefaultReplicationFactor,
                placed
            ),
            ([var first, ..], null, null) => new ReplicaLists(0, lists.Count, first.Brokers.Count).Validate(image, lists),
            ([], _, null or > 0) => new(
                ErrorCode.InvalidPartitions,
                "The partition count is below 1. Use 1 or more, or -1 for the default."
            ),
            ([], _, _) => new(
                ErrorCode.InvalidReplicationFactor,
                "The replication factor is below 1. Use 1 or more, or -1 for the default."
            ),
            _ => new(
                ErrorCode.InvalidRequest,
                $"The request has replica lists, a partition count of {topic.NumPartitions} and a replication factor of "
                    + $"{topic.ReplicationFactor}. With lists, pass -1 for both numbers."
            ),
        };
    }
}
