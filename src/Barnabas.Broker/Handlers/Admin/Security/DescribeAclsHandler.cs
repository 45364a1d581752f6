using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

public sealed class DescribeAclsHandler(AdminContext context) : MessageHandler<DescribeAclsRequest>(ApiKey.DescribeAcls)
{
    /// <summary>
    /// Kafka's error message for a cluster without an authorizer. Tools such as MirrorMaker skip ACLs when they receive this error.
    /// </summary>
    internal const string NoAuthorizerMessage = "ACLs are disabled. Set authorizer.class.name on all nodes to enable them.";

    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeAclsRequest message) =>
        request.Complete(
            context.Authorizer is null
                ? new DescribeAclsResponse { ErrorCode = ErrorCode.SecurityDisabled, ErrorMessage = NoAuthorizerMessage }
                : CreateResponse(context.Image.Security, message)
        );

    /// <summary>Creates the response from the stored ACLs, grouped by resource pattern.</summary>
    internal static DescribeAclsResponse CreateResponse(SecurityImage image, DescribeAclsRequest request)
    {
        var filter = AclFilter.From(request);
        return new DescribeAclsResponse
        {
            Resources =
            [
                .. image
                    .Acls.Select(AclEntry.From)
                    .Where(filter.Matches)
                    .GroupBy(acl => (acl.Kind, acl.Name, acl.Pattern))
                    .Select(acls => new DescribeAclsResponse.DescribeAclsResource
                    {
                        ResourceType = (sbyte)acls.Key.Kind,
                        ResourceName = acls.Key.Name,
                        PatternType = (sbyte)acls.Key.Pattern,
                        Acls =
                        [
                            .. acls.Select(acl => new DescribeAclsResponse.AclDescription
                            {
                                Principal = acl.Principal,
                                Host = acl.Host,
                                Operation = (sbyte)acl.Operation,
                                PermissionType = acl.IsDenial ? AclEntry.Deny : AclEntry.Allow,
                            }),
                        ],
                    }),
            ],
        };
    }
}
