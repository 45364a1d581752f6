using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using AlterConfigsResource = Barnabas.Messages.AlterConfigsRequest.AlterConfigsResource;

namespace Barnabas.Broker.Handlers.Admin.Configs;

/// <summary>Replaces the entire configuration of a resource. This legacy API predates IncrementalAlterConfigs.</summary>
public sealed class AlterConfigsHandler(AdminContext context)
    : ConfigsHandler<AlterConfigsRequest, AlterConfigsResource, AlterConfigsResponse>(context, ApiKey.AlterConfigs)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, AlterConfigsRequest message)
    {
        // A Kafka controller deletes every cluster-wide key that the request omits, and clients do not see these keys.
        if (message.Resources.Find(resource => resource is { ResourceType: (sbyte)ConfigKind.Broker, ResourceName: "" }) is { } cluster)
        {
            var listed = cluster.Configs.Select(config => config.Name).ToHashSet(StringComparer.Ordinal);
            cluster.Configs.AddRange(
                Context
                    .Image.Configs.Backups.All.Where(backup => !listed.Contains(backup.BrokerKey))
                    .Select(backup => new AlterConfigsRequest.AlterableConfig { Name = backup.BrokerKey, Value = backup.Value })
            );
            if (Context.Image.Lineage is { Current: not null } lineage && !listed.Contains(ClusterLineage.Key))
            {
                cluster.Configs.Add(new() { Name = ClusterLineage.Key, Value = $"{lineage}" });
            }
        }

        base.Handle(request, message);
    }

    /// <inheritdoc/>
    protected override List<AlterConfigsResource> GetResources(AlterConfigsRequest message) => message.Resources;

    /// <inheritdoc/>
    protected override (ConfigResource Resource, List<ConfigChange> Changes) ParseResource(AlterConfigsResource resource) =>
        (
            new ConfigResource((ConfigKind)resource.ResourceType, resource.ResourceName),
            [
                .. Context
                    .Config()
                    .Dynamic.Keys.Where(key => !resource.Configs.Exists(config => config.Name == key))
                    .Select(key => new ConfigChange(key, ConfigChangeKind.Delete, null)),
                .. resource.Configs.Select(config => new ConfigChange(config.Name, ConfigChangeKind.Set, config.Value)),
            ]
        );

    /// <inheritdoc/>
    protected override AlterConfigsRequest CreateValidationRequest(AlterConfigsResource resource) =>
        new() { Resources = [resource], ValidateOnly = true };

    /// <inheritdoc/>
    protected override ErrorCode GetFirstError(AlterConfigsResponse response) => response.Responses[0].ErrorCode;

    /// <inheritdoc/>
    protected override void AddResult(AlterConfigsResponse response, AlterConfigsResource resource, ErrorCode error, string? message) =>
        response.Responses.Add(
            new()
            {
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
                ErrorCode = error,
                ErrorMessage = message,
            }
        );
}
