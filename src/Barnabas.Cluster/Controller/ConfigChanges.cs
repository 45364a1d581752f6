using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Controller.Policies;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using Barnabas.Protocol;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Cluster.Controller;

/// <summary>Decides IncrementalAlterConfigs and AlterConfigs. Each resource succeeds or fails independently. Stateless.</summary>
public static class ConfigChanges
{
    /// <summary>Applies changes to individual keys.</summary>
    public static IncrementalAlterConfigsResponse Decide(
        ControllerStateMachine stateMachine,
        IncrementalAlterConfigsRequest request,
        Decision<MetadataRecord> decision
    )
    {
        var response = new IncrementalAlterConfigsResponse();
        var image = new RequestImage(stateMachine.Image);
        foreach (var requested in request.Resources)
        {
            var resource = new ConfigResource((ConfigKind)requested.ResourceType, requested.ResourceName);
            var isDuplicate =
                request.Resources.Count(r => r.ResourceType == requested.ResourceType && r.ResourceName == requested.ResourceName) > 1;
            var changes = requested.Configs.ConvertAll(c => Parse(resource, c.Name, (ConfigChangeKind)c.ConfigOperation, c.Value));
            var error = isDuplicate ? DuplicateResource : Change(stateMachine, image, resource, changes, request.ValidateOnly, decision);
            response.Responses.Add(
                new IncrementalAlterConfigsResponse.AlterConfigsResourceResponse
                {
                    ResourceType = requested.ResourceType,
                    ResourceName = requested.ResourceName,
                    ErrorCode = error.Error,
                    ErrorMessage = error.Message,
                }
            );
        }

        return response;
    }

    /// <summary>Replaces the entire dynamic configuration of each resource.</summary>
    public static AlterConfigsResponse Decide(
        ControllerStateMachine stateMachine,
        AlterConfigsRequest request,
        Decision<MetadataRecord> decision
    )
    {
        var response = new AlterConfigsResponse();
        var image = new RequestImage(stateMachine.Image);
        foreach (var requested in request.Resources)
        {
            var resource = new ConfigResource((ConfigKind)requested.ResourceType, requested.ResourceName);
            var isDuplicate =
                request.Resources.Count(r => r.ResourceType == requested.ResourceType && r.ResourceName == requested.ResourceName) > 1;
            var changes = requested.Configs.ConvertAll(c => Parse(resource, c.Name, ConfigChangeKind.Set, c.Value));
            var error = isDuplicate ? DuplicateResource : AddImplicitDeletions(stateMachine.Image, resource, changes);
            error = error.IsNone ? Change(stateMachine, image, resource, changes, request.ValidateOnly, decision) : error;
            response.Responses.Add(
                new AlterConfigsResponse.AlterConfigsResourceResponse
                {
                    ResourceType = requested.ResourceType,
                    ResourceName = requested.ResourceName,
                    ErrorCode = error.Error,
                    ErrorMessage = error.Message,
                }
            );
        }

        return response;
    }

    /// <summary>
    /// Validates the changes to one resource and adds their records. <paramref name="newTopicId"/> is the ID of a topic that is being
    /// created.
    /// </summary>
    internal static ApiError Add(
        ControllerStateMachine stateMachine,
        RequestImage image,
        ConfigResource resource,
        IReadOnlyList<ConfigChange> changes,
        Decision<MetadataRecord> decision,
        Uuid? newTopicId = null
    )
    {
        var current = stateMachine.Image.Configs.GetValues(resource);
        var outcome = stateMachine.Settings.ValidateConfig(resource, current, changes);
        if (outcome.Error != ErrorCode.None)
        {
            return new ApiError(outcome.Error, outcome.Message);
        }

        var values = new Dictionary<string, string>(outcome.Values!, StringComparer.Ordinal);
        var topicId = resource.Kind == ConfigKind.Topic ? newTopicId ?? stateMachine.Image.Topics.Find(resource.Name)!.Id : (Uuid?)null;
        var settingsChange = new SettingsChange(stateMachine, image, resource, current, values);
        var error = topicId is null ? ClusterMinIsr.Check(stateMachine, resource, changes, values) : ApiError.None;
        error = error.IsNone ? TopicPolicy.FindError(policy => policy.Apply(settingsChange)) : error;
        if (!error.IsNone)
        {
            return error;
        }

        // A later drain must not restore the cordon that was saved by a reversed one.
        if (resource.Kind == ConfigKind.Broker && values.GetValueOrDefault("cordoned.log.dirs") != "*")
        {
            values.Remove(DecommissionKeys.PreviousCordon);
        }

        var before = decision.Count;
        var changesMinIsr = false;
        var managedKeys = current.Entries.Select(entry => entry.Key).Where(key => IsManaged(key) || key == DecommissionKeys.PreviousCordon);
        foreach (var key in changes.Select(change => change.Key).Union(values.Keys).Union(managedKeys))
        {
            var value = values.GetValueOrDefault(key);
            if (value != current.Find(key))
            {
                decision.Add(ImageRecords.CreateConfig(resource, key, value));
                changesMinIsr |= key == "min.insync.replicas";
                if (topicId is { } id && TopicSettingBackups.IsBackedUp(key))
                {
                    decision.Add(ImageRecords.CreateBackup(id, key, value));
                }
            }
        }

        foreach (var policy in TopicPolicy.All)
        {
            policy.AddRecords(settingsChange, decision);
        }

        // The ELR was computed with the old min.insync.replicas and is no longer valid.
        if (
            changesMinIsr
            && LeaderElection.IsElrEnabled(stateMachine.Image)
            && resource.Kind is ConfigKind.Topic or ConfigKind.Broker
            && decision.Count > before
        )
        {
            var topic = resource.Kind == ConfigKind.Topic ? resource.Name : "";
            new LeaderElection(stateMachine.Image, stateMachine.Settings).ClearElr(topic, decision);
        }

        return ApiError.None;
    }

    private static readonly ApiError DuplicateResource = Invalid("The request repeats this resource. Merge its changes.");

    private static ConfigChange Parse(ConfigResource resource, string name, ConfigChangeKind kind, string? value) =>
        new(resource.Kind == ConfigKind.Topic ? ValidationKeys.GetStoredName(name) : name, kind, value);

    private static ApiError AddImplicitDeletions(MetadataImage image, ConfigResource resource, List<ConfigChange> changes)
    {
        // A broker adds the backups and the lineage to this request, because a Kafka controller would delete them.
        changes.RemoveAll(change => IsBackup(resource, change) || change.Key == ClusterLineage.Key);
        if (changes.TrueForAll(change => change.Value is not null))
        {
            var kept = changes.Select(change => change.Key).ToHashSet(StringComparer.Ordinal);
            changes.AddRange(
                image
                    .Configs.GetValues(resource)
                    .Entries.Where(entry => !kept.Contains(entry.Key) && !IsManaged(entry.Key))
                    .Select(entry => new ConfigChange(entry.Key, ConfigChangeKind.Delete, null))
            );
        }

        return resource.Kind == ConfigKind.Topic
            ? TopicPolicy.FindError(policy => policy.ApplyToReplacement(image, resource.Name, changes))
            : ApiError.None;
    }

    private static bool IsManaged(string key) => TopicPolicy.All.Any(policy => policy.ManagesKey(key));

    private static bool IsBackup(ConfigResource resource, ConfigChange change) =>
        resource == ConfigResource.ClusterDefault && TopicSettingBackups.ParseBrokerKey(change.Key) is not null;

    private static ApiError Change(
        ControllerStateMachine stateMachine,
        RequestImage image,
        ConfigResource resource,
        IReadOnlyList<ConfigChange> changes,
        bool validateOnly,
        Decision<MetadataRecord> decision
    )
    {
        var error = CheckResource(stateMachine, resource);
        if (error.IsNone)
        {
            error = CheckKeys(resource, changes);
        }

        if (!error.IsNone)
        {
            return error;
        }

        var before = decision.Count;
        error = Add(stateMachine, image, resource, changes, decision);
        if (error.IsNone)
        {
            image.Accept(decision.Records[before..]);
        }

        if (validateOnly || !error.IsNone)
        {
            decision.Truncate(before);
        }

        return error;
    }

    private static ApiError CheckResource(ControllerStateMachine stateMachine, ConfigResource resource)
    {
        switch (resource.Kind)
        {
            case ConfigKind.Topic when resource.Name.Length == 0:
                return Invalid("The topic resource has no name. Name a topic, or set the brokers' default.");
            case ConfigKind.Topic:
                return stateMachine.Image.Topics.Find(resource.Name) is null
                    ? new ApiError(ErrorCode.UnknownTopicOrPartition, $"There is no topic '{resource.Name}'. Create it first.")
                    : ApiError.None;
            case ConfigKind.Broker when resource.Name.Length > 0:
                return CheckBroker(stateMachine, resource.Name);
            case ConfigKind.Broker:
                return ApiError.None;
            case ConfigKind.Group when resource.Name.Length == 0:
                return Invalid("The group resource has no name. Give the group's ID.");
            case ConfigKind.ClientMetrics when resource.Name.Length == 0:
                return Invalid("The client metrics resource has no name. Name a subscription.");
            case ConfigKind.Group or ConfigKind.ClientMetrics:
                return ApiError.None;
            default:
                return Invalid($"Unknown resource type {(sbyte)resource.Kind}");
        }
    }

    private static ApiError CheckBroker(ControllerStateMachine stateMachine, string name)
    {
        if (!int.TryParse(name, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var id))
        {
            return Invalid($"'{name}' is not a node ID. Use the node's numeric node.id.");
        }

        return id != stateMachine.Settings.NodeId && stateMachine.Image.Brokers.Find(id) is null
            ? Invalid($"This is node {stateMachine.Settings.NodeId}. Send the request to node {id}.")
            : ApiError.None;
    }

    private static ApiError CheckKeys(ConfigResource resource, IReadOnlyList<ConfigChange> changes)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal);
        foreach (var change in changes)
        {
            if (!keys.Add(change.Key))
            {
                return Invalid("The request repeats a key. List each key once.");
            }

            if (IsBackup(resource, change))
            {
                return Invalid($"{change.Key} is the backup of a topic setting. Change the setting on the topic instead.");
            }

            if (change.Key == ClusterLineage.Key)
            {
                return Invalid($"Only the controller changes {change.Key}. Remove it from the request.");
            }

            if (change.Kind is < ConfigChangeKind.Set or > ConfigChangeKind.Subtract)
            {
                return new ApiError(ErrorCode.UnknownServerError, null);
            }
        }

        var nulls = changes.Where(c => c.Kind != ConfigChangeKind.Delete && c.Value is null).Select(c => c.Key).ToList();
        return nulls.Count > 0 ? Invalid($"No value for {string.Join(", ", nulls)}. Give each key a value.") : ApiError.None;
    }

    private static ApiError Invalid(string message) => new(ErrorCode.InvalidRequest, message);
}
