using Barnabas.Client.Administering;

namespace Barnabas.Operations.Mirroring;

/// <summary>Compares ACLs with resources and with each other. Stateless.</summary>
internal static class Grants
{
    private const string Wildcard = "*",
        AllPrincipals = "User:*";

    /// <summary>Returns whether an ACL names more than one resource.</summary>
    public static bool IsBroad(Acl acl) => acl.IsPrefix || acl.Name == Wildcard;

    /// <summary>Returns whether an ACL's pattern matches a name.</summary>
    public static bool Matches(Acl acl, string name) =>
        acl.IsPrefix ? name.StartsWith(acl.Name, StringComparison.Ordinal) : acl.Name == Wildcard || acl.Name == name;

    /// <summary>Returns whether an ACL grants an operation on a topic to any principal.</summary>
    public static bool Allows(Acl acl, AclOperation operation, string topic) =>
        acl is { IsDenial: false, Resource: AclResource.Topic }
        && (acl.Operation == operation || acl.Operation == AclOperation.All)
        && Matches(acl, topic);

    /// <summary>Returns whether two ACLs have a principal in common.</summary>
    public static bool SharePrincipal(Acl left, Acl right) =>
        left.Principal == right.Principal || left.Principal == AllPrincipals || right.Principal == AllPrincipals;

    /// <summary>Returns whether an ACL allows or denies every request that a grant allows, apart from the resource's name.</summary>
    public static bool Decides(Acl acl, Acl grant) =>
        acl.Resource == grant.Resource
        && (acl.Principal == grant.Principal || acl.Principal == AllPrincipals)
        && (acl.Host == grant.Host || acl.Host == Wildcard)
        && (acl.Operation == grant.Operation || acl.Operation == AclOperation.All);

    /// <summary>Formats an ACL as the brokers do.</summary>
    public static string Format(Acl acl) =>
        $"{(acl.IsDenial ? "deny" : "allow")} {acl.Principal} {acl.Operation} on {acl.Resource} "
        + $"{acl.Name}{(acl.IsPrefix ? Wildcard : "")} from {acl.Host}";
}
