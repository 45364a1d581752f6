using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using AlterConfigsResource = Barnabas.Messages.IncrementalAlterConfigsRequest.AlterConfigsResource;

namespace Barnabas.Broker.Handlers.Admin.Configs;

/// <summary>Changes individual configuration keys. Barnabas has no broker loggers, so their levels cannot be set.</summary>
public sealed class IncrementalAlterConfigsHandler(AdminContext context)
    : ConfigsHandler<IncrementalAlterConfigsRequest, AlterConfigsResource, IncrementalAlterConfigsResponse>(context, ApiKey.IncrementalAlterConfigs)
{
    /// <inheritdoc/>
    protected override List<AlterConfigsResource> ResourcesOf(IncrementalAlterConfigsRequest message) => message.Resources;

    /// <inheritdoc/>
    protected override (ConfigResource Resource, List<ConfigChange> Changes) Read(AlterConfigsResource asked) => (
        new ConfigResource((ConfigKind)asked.ResourceType, asked.ResourceName),
        asked.Configs.ConvertAll(config => new ConfigChange(config.Name, (ConfigChangeKind)config.ConfigOperation, config.Value)));

    /// <inheritdoc/>
    protected override IncrementalAlterConfigsRequest TrialOf(AlterConfigsResource asked) => new() { Resources = [asked], ValidateOnly = true };

    /// <inheritdoc/>
    protected override ErrorCode FirstError(IncrementalAlterConfigsResponse response) => response.Responses[0].ErrorCode;

    /// <inheritdoc/>
    protected override void Add(IncrementalAlterConfigsResponse response, AlterConfigsResource asked, ErrorCode error, string? message) => response.Responses.Add(new()
    {
        ResourceType = asked.ResourceType, ResourceName = asked.ResourceName, ErrorCode = error, ErrorMessage = message,
    });

    /// <inheritdoc/>
    protected override void Answer(Request request, IncrementalAlterConfigsRequest message, IncrementalAlterConfigsResponse response)
    {
        foreach (var result in response.Responses)
        {
            if (result.ErrorCode == ErrorCode.ClusterAuthorizationFailed
                || message.Resources.Find(r => r.ResourceType == result.ResourceType && r.ResourceName == result.ResourceName) is not { } asked)
            {
                continue;
            }

            if (result.ResourceType == (sbyte)ConfigKind.Broker && asked.Configs.Find(c => c.ConfigOperation is < 0 or > 3) is { } unknown)
            {
                result.ErrorCode = ErrorCode.InvalidRequest;
                result.ErrorMessage = $"Unknown operations type {unknown.ConfigOperation}";
            }
            else if (result.ResourceType == (sbyte)ConfigKind.BrokerLogger)
            {
                result.ErrorCode = asked.Configs.Count > 0 ? ErrorCode.InvalidConfig : ErrorCode.None;
                result.ErrorMessage = asked.Configs.Count > 0 ? $"Logger {asked.Configs[0].Name} does not exist!" : null;
            }
        }

        request.Complete(response);
    }
}
