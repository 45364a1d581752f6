using Barnabas.Messages;

namespace Barnabas.Cluster.Security.Authorization;

/// <summary>Which rules are meant, in a request that lists or removes them. Null and <c>Any</c> stand for whatever there is. Immutable.</summary>
/// <param name="Kind">What they speak about.</param>
/// <param name="Name">Its name.</param>
/// <param name="Pattern">How the name is meant; with <see cref="NamePattern.Match"/> every rule that speaks about it.</param>
/// <param name="Principal">Who.</param>
/// <param name="Host">From where.</param>
/// <param name="Operation">What.</param>
/// <param name="Permission">Kafka's number for what the rule does; 1 for both.</param>
public sealed record AccessFilter(
    ResourceKind Kind, string? Name, NamePattern Pattern, string? Principal, string? Host, AccessOperation Operation, sbyte Permission)
{
    private const sbyte AnyPermission = 1;

    /// <summary>The filter of a request that lists rules.</summary>
    public static AccessFilter Of(DescribeAclsRequest asked) => new(
        (ResourceKind)asked.ResourceTypeFilter, asked.ResourceNameFilter, (NamePattern)asked.PatternTypeFilter, asked.PrincipalFilter, asked.HostFilter,
        (AccessOperation)asked.Operation, asked.PermissionType);

    /// <summary>A filter of a request that removes rules.</summary>
    public static AccessFilter Of(DeleteAclsRequest.DeleteAclsFilter asked) => new(
        (ResourceKind)asked.ResourceTypeFilter, asked.ResourceNameFilter, (NamePattern)asked.PatternTypeFilter, asked.PrincipalFilter, asked.HostFilter,
        (AccessOperation)asked.Operation, asked.PermissionType);

    /// <summary>True when the rule is meant.</summary>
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
