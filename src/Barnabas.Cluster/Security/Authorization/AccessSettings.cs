namespace Barnabas.Cluster.Security.Authorization;

/// <summary>The authorizer settings. Immutable.</summary>
/// <param name="SuperUsers">Principals such as <c>User:admin</c> that bypass all ACLs.</param>
/// <param name="AllowsWithoutRule"><c>allow.everyone.if.no.acl.found</c>.</param>
public sealed record AccessSettings(IReadOnlySet<string> SuperUsers, bool AllowsWithoutRule)
{
    /// <summary>Settings under which only ACLs grant access.</summary>
    public static AccessSettings None { get; } = new(new HashSet<string>(StringComparer.Ordinal), AllowsWithoutRule: false);
}
