namespace Barnabas.Cluster.Security.Authorization;

/// <summary>The authorizer settings. Immutable.</summary>
/// <param name="SuperUsers">Principals such as <c>User:admin</c> that bypass all ACLs.</param>
/// <param name="AllowsIfNoAclFound"><c>allow.everyone.if.no.acl.found</c>.</param>
public sealed record AuthorizerSettings(IReadOnlySet<string> SuperUsers, bool AllowsIfNoAclFound)
{
    /// <summary>Settings under which only ACLs grant access.</summary>
    public static AuthorizerSettings None { get; } = new(new HashSet<string>(StringComparer.Ordinal), AllowsIfNoAclFound: false);
}
