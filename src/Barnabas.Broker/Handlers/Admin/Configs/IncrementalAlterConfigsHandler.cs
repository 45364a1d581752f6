using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using AlterConfigsResource = Barnabas.Messages.IncrementalAlterConfigsRequest.AlterConfigsResource;

namespace Barnabas.Broker.Handlers.Admin.Configs;

/// <summary>Changes individual configuration keys. Barnabas has no broker loggers, so their levels cannot be set.</summary>
public sealed class IncrementalAlterConfigsHandler(AdminContext context)
    : ConfigsHandler<IncrementalAlterConfigsRequest, AlterConfigsResource, IncrementalAlterConfigsResponse>(
        context,
        ApiKey.IncrementalAlterConfigs
    )
{
    /// <inheritdoc/>
    protected override List<AlterConfigsResource> GetResources(IncrementalAlterConfigsRequest message) => message.Resources;

    /// <inheritdoc/>
    protected override (ConfigResource Resource, List<ConfigChange> Changes) ParseResource(AlterConfigsResource resource) =>
        (
            new ConfigResource((ConfigKind)resource.ResourceType, resource.ResourceName),
            resource.Configs.ConvertAll(config => new ConfigChange(config.Name, (ConfigChangeKind)config.ConfigOperation, config.Value))
        );

    /// <inheritdoc/>
    protected override IncrementalAlterConfigsRequest CreateValidationRequest(AlterConfigsResource resource) =>
        new() { Resources = [resource], ValidateOnly = true };

    /// <inheritdoc/>
    protected override ErrorCode GetFirstError(IncrementalAlterConfigsResponse response) => response.Responses[0].ErrorCode;

    /// <inheritdoc/>
    protected override void AddResult(
        IncrementalAlterConfigsResponse response,
        AlterConfigsResource resource,
        ErrorCode error,
        string? message
    ) =>
        response.Responses.Add(
            new()
            {
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
                ErrorCode = error,
                ErrorMessage = message,
            }
        );

    /// <inheritdoc/>
    protected override void Respond(Request request, IncrementalAlterConfigsRequest message, IncrementalAlterConfigsResponse response)
    {
        foreach (var result in response.Responses)
        {
            if (
                result.ErrorCode == ErrorCode.ClusterAuthorizationFailed
                || message.Resources.Find(r => r.ResourceType == result.ResourceType && r.ResourceName == result.ResourceName)
                    is not { } resource
            )
            {
                continue;
            }

            if (
                result.ResourceType == (sbyte)ConfigKind.Broker
                && resource.Configs.Find(c => c.ConfigOperation is < 0 or > 3) is { } unknown
            )
            {
                result.ErrorCode = ErrorCode.InvalidRequest;
                result.ErrorMessage = $"Unknown operations type {unknown.ConfigOperation}";
            }
            else if (result.ResourceType == (sbyte)ConfigKind.BrokerLogger)
            {
                result.ErrorCode = resource.Configs.Count > 0 ? ErrorCode.InvalidConfig : ErrorCode.None;
                result.ErrorMessage = resource.Configs.Count > 0 ? $"Logger {resource.Configs[0].Name} does not exist!" : null;
            }
        }

        request.Complete(response);
    }
}
