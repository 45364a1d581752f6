using Barnabas.Base;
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
        var denied = Denials.RemoveDenied(request.Resources,
            resource => Authorize(permissions, AclOperationCode.DescribeConfigs, resource.ResourceType, resource.ResourceName));
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<DescribeConfigsResponse>(response => response.Results.AddRange(
            denied.ConvertAll(resource => new DescribeConfigsResponse.DescribeConfigsResult
            {
                ErrorCode = GetErrorCode(resource.ResourceType),
                ErrorMessage = Denials.GetMessage(GetErrorCode(resource.ResourceType)),
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
            })));
    }

    public static RequestAuthorization Alter(Permissions permissions, AlterConfigsRequest request)
    {
        var denied = Denials.RemoveDenied(request.Resources,
            resource => Authorize(permissions, AclOperationCode.AlterConfigs, resource.ResourceType, resource.ResourceName));
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<AlterConfigsResponse>(response => response.Responses.AddRange(
            denied.ConvertAll(resource => new AlterConfigsResponse.AlterConfigsResourceResponse
            {
                ErrorCode = GetErrorCode(resource.ResourceType),
                ErrorMessage = Denials.GetMessage(GetErrorCode(resource.ResourceType)),
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
            })));
    }

    public static RequestAuthorization Alter(Permissions permissions, IncrementalAlterConfigsRequest request)
    {
        var denied = Denials.RemoveDenied(request.Resources,
            resource => Authorize(permissions, AclOperationCode.AlterConfigs, resource.ResourceType, resource.ResourceName));
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<IncrementalAlterConfigsResponse>(response => response.Responses.AddRange(
            denied.ConvertAll(resource => new IncrementalAlterConfigsResponse.AlterConfigsResourceResponse
            {
                ErrorCode = GetErrorCode(resource.ResourceType),
                ErrorMessage = Denials.GetMessage(GetErrorCode(resource.ResourceType)),
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
            })));
    }

    // An unknown resource type is allowed here, because the handler rejects it.
    private static bool Authorize(Permissions permissions, AclOperationCode operation, sbyte type, string name) =>
        GetResourceKind(type) switch
    {
        ResourceKind.Unknown => true,
        ResourceKind.Cluster => permissions.Authorize(operation),
        var kind => permissions.Authorize(operation, kind, name),
    };

    private static ErrorCode GetErrorCode(sbyte type) => Denials.GetErrorCode(GetResourceKind(type));

    private static ResourceKind GetResourceKind(sbyte type) => (ConfigKind)type switch
    {
        ConfigKind.Topic => ResourceKind.Topic,
        ConfigKind.Group => ResourceKind.Group,
        ConfigKind.Broker or ConfigKind.BrokerLogger or ConfigKind.ClientMetrics => ResourceKind.Cluster,
        _ => ResourceKind.Unknown,
    };
}
