using Barnabas.Messages;

namespace Barnabas.Cluster.Security.Authorization;

/// <summary>Selects ACLs in a DescribeAcls or DeleteAcls request. Null and <c>Any</c> match everything. Immutable.</summary>
/// <param name="Kind">The resource type.</param>
/// <param name="Name">The resource name.</param>
/// <param name="Pattern">The pattern type. <see cref="NamePattern.Match"/> selects every ACL that applies to the name.</param>
/// <param name="Principal">The principal.</param>
/// <param name="Host">The host.</param>
/// <param name="Operation">The operation.</param>
/// <param name="Permission">Kafka's permission type; 1 matches both allow and deny.</param>
public sealed record AclFilter(
    ResourceKind Kind,
    string? Name,
    NamePattern Pattern,
    string? Principal,
    string? Host,
    AclOperationCode Operation,
    sbyte Permission
)
{
    private const sbyte AnyPermission = 1;

    public static AclFilter From(DescribeAclsRequest request) =>
        new(
            (ResourceKind)request.ResourceTypeFilter,
            request.ResourceNameFilter,
            (NamePattern)request.PatternTypeFilter,
            request.PrincipalFilter,
            request.HostFilter,
            (AclOperationCode)request.Operation,
            request.PermissionType
        );

    public static AclFilter From(DeleteAclsRequest.DeleteAclsFilter request) =>
        new(
            (ResourceKind)request.ResourceTypeFilter,
            request.ResourceNameFilter,
            (NamePattern)request.PatternTypeFilter,
            request.PrincipalFilter,
            request.HostFilter,
            (AclOperationCode)request.Operation,
            request.PermissionType
        );

    public bool Matches(AclEntry acl) =>
        (Kind == ResourceKind.Any || Kind == acl.Kind)
        && MatchesName(acl)
        && (Principal is null || Principal == acl.Principal)
        && (Host is null || Host == acl.Host)
        && (Operation == AclOperationCode.Any || Operation == acl.Operation)
        && (Permission == AnyPermission || Permission == (acl.IsDenial ? AclEntry.Deny : AclEntry.Allow));

    private bool MatchesName(AclEntry acl) =>
        Pattern switch
        {
            NamePattern.Any => Name is null || Name == acl.Name,
            NamePattern.Match => Name is null || acl.MatchesName(Name),
            _ => Pattern == acl.Pattern && (Name is null || Name == acl.Name),
        };
}
