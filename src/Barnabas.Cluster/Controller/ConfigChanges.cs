using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
namespace Barnabas.Cluster.Controller;

/// <summary>Decides IncrementalAlterConfigs and AlterConfigs. Each resource succeeds or fails independently. Stateless.</summary>
public static class ConfigChanges
{
    /// <summary>Applies changes to individual keys.</summary>
    public static IncrementalAlterConfigsResponse Decide(
        ControllerStateMachine stateMachine, IncrementalAlterConfigsRequest request, Decision<MetadataRecord> decision)
    {
        var response = new IncrementalAlterConfigsResponse();
        foreach (var requested in request.Resources)
        {
            var resource = new ConfigResource((ConfigKind)requested.ResourceType, requested.ResourceName);
            var isDuplicate =
                request.Resources.Count(r => r.ResourceType == requested.ResourceType && r.ResourceName == requested.ResourceName) > 1;
            var changes = requested.Configs.ConvertAll(c => new ConfigChange(c.Name, (ConfigChangeKind)c.ConfigOperation, c.Value));
            var error = isDuplicate ? DuplicateResource : Change(stateMachine, resource, changes, request.ValidateOnly, decision);
            response.Responses.Add(new IncrementalAlterConfigsResponse.AlterConfigsResourceResponse
            {
                ResourceType = requested.ResourceType,
                ResourceName = requested.ResourceName,
                ErrorCode = error.Error,
                ErrorMessage = error.Message,
            });
        }

        return response;
    }

    /// <summary>Replaces the entire dynamic configuration of each resource.</summary>
    public static AlterConfigsResponse Decide(
        ControllerStateMachine stateMachine, AlterConfigsRequest request, Decision<MetadataRecord> decision)
    {
        var response = new AlterConfigsResponse();
        foreach (var requested in request.Resources)
        {
            var resource = new ConfigResource((ConfigKind)requested.ResourceType, requested.ResourceName);
            var isDuplicate =
                request.Resources.Count(r => r.ResourceType == requested.ResourceType && r.ResourceName == requested.ResourceName) > 1;
            var changes = requested.Configs.ConvertAll(c => new ConfigChange(c.Name, ConfigChangeKind.Set, c.Value));
            if (changes.TrueForAll(change => change.Value is not null))
            {
                var kept = changes.Select(change => change.Key).ToHashSet(StringComparer.Ordinal);
                changes.AddRange(stateMachine.Image.Configs.GetValues(resource).Entries
                    .Where(entry => !kept.Contains(entry.Key))
                    .Select(entry => new ConfigChange(entry.Key, ConfigChangeKind.Delete, null)));
            }

            var error = isDuplicate ? DuplicateResource : Change(stateMachine, resource, changes, request.ValidateOnly, decision);
            response.Responses.Add(new AlterConfigsResponse.AlterConfigsResourceResponse
            {
                ResourceType = requested.ResourceType,
                ResourceName = requested.ResourceName,
                ErrorCode = error.Error,
                ErrorMessage = error.Message,
            });
        }

        return response;
    }

    /// <summary>Validates the changes to one resource and adds their records.</summary>
    internal static ApiError Add(
        ControllerStateMachine stateMachine, ConfigResource resource, IReadOnlyList<ConfigChange> changes,
        Decision<MetadataRecord> decision)
    {
        var current = stateMachine.Image.Configs.GetValues(resource);
        var outcome = stateMachine.Settings.ValidateConfig(resource, current, changes);
        if (outcome.Error != ErrorCode.None)
        {
            return new ApiError(outcome.Error, outcome.Message);
        }

        if (ClusterMinIsr.Check(stateMachine, resource, changes, outcome.Values!) is { IsNone: false } error)
        {
            return error;
        }

        var before = decision.Count;
        var changesMinIsr = false;
        foreach (var key in changes.Select(change => change.Key).Distinct(StringComparer.Ordinal))
        {
            var value = outcome.Values!.GetValueOrDefault(key);
            if (value != current.Find(key))
            {
                decision.Add(CreateRecord(resource, key, value));
                changesMinIsr |= key == "min.insync.replicas";
            }
        }

        // The ELR was computed with the old min.insync.replicas and is no longer valid.
        if (changesMinIsr && LeaderElection.IsElrEnabled(stateMachine.Image) && resource.Kind is ConfigKind.Topic or ConfigKind.Broker
            && decision.Count > before)
        {
            var topic = resource.Kind == ConfigKind.Topic ? resource.Name : "";
            decision.Add(new MetadataRecord(ClearElrRecord.RecordType, 0, new ClearElrRecord { TopicName = topic }));
        }

        return ApiError.None;
    }

    /// <summary>Creates the record that sets a key, or deletes it if <paramref name="value"/> is null.</summary>
    internal static MetadataRecord CreateRecord(ConfigResource resource, string key, string? value) =>
        new(ConfigRecord.RecordType, 0, new ConfigRecord
        {
            ResourceType = (sbyte)resource.Kind, ResourceName = resource.Name, Name = key, Value = value,
        });

    private static readonly ApiError DuplicateResource = Invalid("Each resource must appear at most once.");

    private static ApiError Change(
        ControllerStateMachine stateMachine,
        ConfigResource resource,
        IReadOnlyList<ConfigChange> changes,
        bool validateOnly,
        Decision<MetadataRecord> decision)
    {
        var error = CheckResource(stateMachine, resource);
        if (error.IsNone)
        {
            error = CheckKeys(changes);
        }

        if (!error.IsNone)
        {
            return error;
        }

        var before = decision.Count;
        error = Add(stateMachine, resource, changes, decision);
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
                return Invalid("Default topic resources are not allowed.");
            case ConfigKind.Topic:
                return stateMachine.Image.Topics.Find(resource.Name) is null
                    ? new ApiError(ErrorCode.UnknownTopicOrPartition, $"The topic '{resource.Name}' does not exist.")
                    : ApiError.None;
            case ConfigKind.Broker when resource.Name.Length > 0:
                return CheckBroker(stateMachine, resource.Name);
            case ConfigKind.Broker:
                return ApiError.None;
            case ConfigKind.Group when resource.Name.Length == 0:
                return Invalid("Default group resources are not allowed.");
            case ConfigKind.ClientMetrics when resource.Name.Length == 0:
                return Invalid("Subscription name can't be empty");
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
            return Invalid($"Node id must be an integer, but it is: {name}");
        }

        return id != stateMachine.Settings.NodeId && stateMachine.Image.Brokers.Find(id) is null
            ? Invalid($"Unexpected broker id, expected {stateMachine.Settings.NodeId}, but received {id}")
            : ApiError.None;
    }

    private static ApiError CheckKeys(IReadOnlyList<ConfigChange> changes)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal);
        foreach (var change in changes)
        {
            if (!keys.Add(change.Key))
            {
                return Invalid("Error due to duplicate config keys");
            }

            if (change.Kind is < ConfigChangeKind.Set or > ConfigChangeKind.Subtract)
            {
                return new ApiError(ErrorCode.UnknownServerError, null);
            }
        }

        var nulls = changes.Where(c => c.Kind != ConfigChangeKind.Delete && c.Value is null).Select(c => c.Key).ToList();
        return nulls.Count > 0 ? Invalid($"Null value not supported for : {string.Join(", ", nulls)}") : ApiError.None;
    }

    private static ApiError Invalid(string message) => new(ErrorCode.InvalidRequest, message);
}
