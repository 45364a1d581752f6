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
public sealed record AccessFilter(
    ResourceKind Kind, string? Name, NamePattern Pattern, string? Principal, string? Host, AccessOperation Operation, sbyte Permission)
{
    private const sbyte AnyPermission = 1;

    public static AccessFilter Of(DescribeAclsRequest asked) => new(
        (ResourceKind)asked.ResourceTypeFilter, asked.ResourceNameFilter, (NamePattern)asked.PatternTypeFilter, asked.PrincipalFilter, asked.HostFilter,
        (AccessOperation)asked.Operation, asked.PermissionType);

    public static AccessFilter Of(DeleteAclsRequest.DeleteAclsFilter asked) => new(
        (ResourceKind)asked.ResourceTypeFilter, asked.ResourceNameFilter, (NamePattern)asked.PatternTypeFilter, asked.PrincipalFilter, asked.HostFilter,
        (AccessOperation)asked.Operation, asked.PermissionType);

    public bool Matches(AccessRule rule) =>
        (Kind == ResourceKind.Any || Kind == rule.Kind)
        && MatchesName(rule)
        && (Principal is null || Principal == rule.Principal)
        && (Host is null || Host == rule.Host)
        && (Operation == AccessOperation.Any || Operation == rule.Operation)
        && (Permission == AnyPermission || Permission == (rule.IsDenial ? AccessRule.Denies : AccessRule.Allows));

    private bool MatchesName(AccessRule rule) => Pattern switch
    {
        NamePattern.Any => Name is null || Name == rule.Name,
        NamePattern.Match => Name is null || rule.Names(Name),
        _ => Pattern == rule.Pattern && (Name is null || Name == rule.Name),
    };
}
