using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

/// <summary>Lists ACLs.</summary>
public sealed class DescribeAclsHandler(AdminContext context) : MessageHandler<DescribeAclsRequest>(ApiKey.DescribeAcls)
{
    /// <summary>Kafka's error message for a cluster without an authorizer. Tools such as MirrorMaker rely on it to skip ACLs.</summary>
    internal const string NoAuthorizer = "No Authorizer is configured.";

    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeAclsRequest message) => request.Complete(context.Authorizer is null
        ? new DescribeAclsResponse { ErrorCode = ErrorCode.SecurityDisabled, ErrorMessage = "No Authorizer is configured on the broker" }
        : Answer(context.Image.Kept, message));

    /// <summary>Creates the response from the stored ACLs, grouped by resource pattern.</summary>
    internal static DescribeAclsResponse Answer(KeptImage kept, DescribeAclsRequest request)
    {
        var filter = AccessFilter.Of(request);
        return new DescribeAclsResponse
        {
            Resources = [.. kept.AccessRights.Select(AccessRule.Of).Where(filter.Matches).GroupBy(rule => (rule.Kind, rule.Name, rule.Pattern))
                .Select(rules => new DescribeAclsResponse.DescribeAclsResource
                {
                    ResourceType = (sbyte)rules.Key.Kind,
                    ResourceName = rules.Key.Name,
                    PatternType = (sbyte)rules.Key.Pattern,
                    Acls = [.. rules.Select(rule => new DescribeAclsResponse.AclDescription
                    {
                        Principal = rule.Principal,
                        Host = rule.Host,
                        Operation = (sbyte)rule.Operation,
                        PermissionType = rule.IsDenial ? AccessRule.Denies : AccessRule.Allows,
                    })],
                })],
        };
    }
}
