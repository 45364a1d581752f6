using Barnabas.Base;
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
    protected override List<AlterConfigsResource> ResourcesOf(AlterConfigsRequest message) => message.Resources;

    /// <inheritdoc/>
    protected override (ConfigResource Resource, List<ConfigChange> Changes) Read(AlterConfigsResource asked) => (
        new ConfigResource((ConfigKind)asked.ResourceType, asked.ResourceName),
        [
            .. Context.Config().Dynamic.Keys.Where(key => !asked.Configs.Exists(config => config.Name == key)).Select(key => new ConfigChange(key, ConfigChangeKind.Delete, null)),
            .. asked.Configs.Select(config => new ConfigChange(config.Name, ConfigChangeKind.Set, config.Value)),
        ]);

    /// <inheritdoc/>
    protected override AlterConfigsRequest TrialOf(AlterConfigsResource asked) => new() { Resources = [asked], ValidateOnly = true };

    /// <inheritdoc/>
    protected override ErrorCode FirstError(AlterConfigsResponse response) => response.Responses[0].ErrorCode;

    /// <inheritdoc/>
    protected override void Add(AlterConfigsResponse response, AlterConfigsResource asked, ErrorCode error, string? message) => response.Responses.Add(new()
    {
        ResourceType = asked.ResourceType, ResourceName = asked.ResourceName, ErrorCode = error, ErrorMessage = message,
    });
}
