using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>
/// The authorization rules for configuration requests. Topics and groups are authorized individually; other resources on the cluster.
/// Stateless.
/// </summary>
internal static class ConfigRights
{
    public static Admission Describe(Permissions who, DescribeConfigsRequest asked)
    {
        var refused = Denials.Take(asked.Resources, resource => May(who, AccessOperation.DescribeConfigs, resource.ResourceType, resource.ResourceName));
        return refused.Count == 0 ? Admission.Whole : Admission.With<DescribeConfigsResponse>(answer => answer.Results.AddRange(
            refused.ConvertAll(resource => new DescribeConfigsResponse.DescribeConfigsResult
            {
                ErrorCode = CodeOf(resource.ResourceType),
                ErrorMessage = Denials.TextOf(CodeOf(resource.ResourceType)),
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
            })));
    }

    public static Admission Alter(Permissions who, AlterConfigsRequest asked)
    {
        var refused = Denials.Take(asked.Resources, resource => May(who, AccessOperation.AlterConfigs, resource.ResourceType, resource.ResourceName));
        return refused.Count == 0 ? Admission.Whole : Admission.With<AlterConfigsResponse>(answer => answer.Responses.AddRange(
            refused.ConvertAll(resource => new AlterConfigsResponse.AlterConfigsResourceResponse
            {
                ErrorCode = CodeOf(resource.ResourceType),
                ErrorMessage = Denials.TextOf(CodeOf(resource.ResourceType)),
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
            })));
    }

    public static Admission Alter(Permissions who, IncrementalAlterConfigsRequest asked)
    {
        var refused = Denials.Take(asked.Resources, resource => May(who, AccessOperation.AlterConfigs, resource.ResourceType, resource.ResourceName));
        return refused.Count == 0 ? Admission.Whole : Admission.With<IncrementalAlterConfigsResponse>(answer => answer.Responses.AddRange(
            refused.ConvertAll(resource => new IncrementalAlterConfigsResponse.AlterConfigsResourceResponse
            {
                ErrorCode = CodeOf(resource.ResourceType),
                ErrorMessage = Denials.TextOf(CodeOf(resource.ResourceType)),
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
            })));
    }

    // The handler rejects unknown resource types.
    private static bool May(Permissions who, AccessOperation operation, sbyte type, string name) => KindOf(type) switch
    {
        ResourceKind.Unknown => true,
        ResourceKind.Cluster => who.May(operation),
        var kind => who.May(operation, kind, name),
    };

    private static ErrorCode CodeOf(sbyte type) => Denials.CodeOf(KindOf(type));

    private static ResourceKind KindOf(sbyte type) => (ConfigKind)type switch
    {
        ConfigKind.Topic => ResourceKind.Topic,
        ConfigKind.Group => ResourceKind.Group,
        ConfigKind.Broker or ConfigKind.BrokerLogger or ConfigKind.ClientMetrics => ResourceKind.Cluster,
        _ => ResourceKind.Unknown,
    };
}
