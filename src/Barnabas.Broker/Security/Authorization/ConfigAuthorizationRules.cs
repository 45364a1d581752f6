using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>
/// The authorization rules for configuration requests. Topics and groups are authorized by name; all other resources require a permission
/// on the cluster. Stateless.
/// </summary>
internal static class ConfigAuthorizationRules
{
    public static RequestAuthorization Describe(Permissions permissions, DescribeConfigsRequest request)
    {
        var denied = Denials.RemoveDenied(request.Resources, resource =>
            Authorize(permissions, AclOperationCode.DescribeConfigs, resource.ResourceType, resource.ResourceName)
        );
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<DescribeConfigsResponse>(response =>
                response.Results.AddRange(
                    denied.ConvertAll(resource => new DescribeConfigsResponse.DescribeConfigsResult
                    {
                        ErrorCode = GetErrorCode(resource.ResourceType),
                        ErrorMessage = Denials.GetMessage(GetErrorCode(resource.ResourceType)),
                        ResourceType = resource.ResourceType,
                        ResourceName = resource.ResourceName,
                    })
                )
            );
    }

    public static RequestAuthorization Alter(Permissions permissions, AlterConfigsRequest request)
    {
        var denied = Denials.RemoveWithMessages(request.Resources, resource =>
            AuthorizeAlter(
                permissions,
                resource.ResourceType,
                resource.ResourceName,
                resource.Configs.Select(config => (config.Name, config.Value))
            )
        );
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<AlterConfigsResponse>(response =>
                response.Responses.AddRange(
                    denied.ConvertAll(denial => new AlterConfigsResponse.AlterConfigsResourceResponse
                    {
                        ErrorCode = GetErrorCode(denial.Item.ResourceType),
                        ErrorMessage = denial.Message,
                        ResourceType = denial.Item.ResourceType,
                        ResourceName = denial.Item.ResourceName,
                    })
                )
            );
    }

    public static RequestAuthorization Alter(Permissions permissions, IncrementalAlterConfigsRequest request)
    {
        var denied = Denials.RemoveWithMessages(request.Resources, resource =>
            AuthorizeAlter(
                permissions,
                resource.ResourceType,
                resource.ResourceName,
                resource.Configs.Select(config =>
                    (config.Name, config.ConfigOperation == (sbyte)ConfigChangeKind.Delete ? null : config.Value)
                )
            )
        );
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<IncrementalAlterConfigsResponse>(response =>
                response.Responses.AddRange(
                    denied.ConvertAll(denial => new IncrementalAlterConfigsResponse.AlterConfigsResourceResponse
                    {
                        ErrorCode = GetErrorCode(denial.Item.ResourceType),
                        ErrorMessage = denial.Message,
                        ResourceType = denial.Item.ResourceType,
                        ResourceName = denial.Item.ResourceName,
                    })
                )
            );
    }

    // Returns the message for a denial, or null. A null value deletes its key.
    private static string? AuthorizeAlter(Permissions permissions, sbyte type, string name, IEnumerable<(string, string?)> settings) =>
        !Authorize(permissions, AclOperationCode.AlterConfigs, type, name) ? Denials.GetMessage(GetErrorCode(type))
        : (ConfigKind)type == ConfigKind.Topic
            ? ScheduleRules.AuthorizeSettings(permissions, name, settings) ?? MirrorRules.AuthorizeSettings(permissions, name, settings)
        : null;

    // An unknown resource type is allowed here, because the handler rejects it.
    private static bool Authorize(Permissions permissions, AclOperationCode operation, sbyte type, string name) =>
        GetResourceKind(type) switch
        {
            ResourceKind.Unknown => true,
            ResourceKind.Cluster => permissions.Authorize(operation),
            var kind => permissions.Authorize(operation, kind, name),
        };

    private static ErrorCode GetErrorCode(sbyte type) => Denials.GetErrorCode(GetResourceKind(type));

    private static ResourceKind GetResourceKind(sbyte type) =>
        (ConfigKind)type switch
        {
            ConfigKind.Topic => ResourceKind.Topic,
            ConfigKind.Group => ResourceKind.Group,
            ConfigKind.Broker or ConfigKind.BrokerLogger or ConfigKind.ClientMetrics => ResourceKind.Cluster,
            _ => ResourceKind.Unknown,
        };
}
