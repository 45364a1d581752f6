using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Acl = Barnabas.Client.Administering.Acl;
using AclOperation = Barnabas.Client.Administering.AclOperation;
using AclResource = Barnabas.Client.Administering.AclResource;

namespace Barnabas.App.Commands.Security;

/// <summary>Converts ACLs for the authorizer, and detects ACLs that cannot match. Stateless.</summary>
internal static class AclText
{
    private const string All = "*";

    /// <summary>Whether an operation applies to a resource type.</summary>
    public static bool AppliesTo(AclOperation operation, AclResource kind) =>
        operation == AclOperation.All
        || (ResourceKinds.GetOperations((ResourceKind)kind) & ResourceKinds.Bit((AclOperationCode)operation)) != 0;

    /// <summary>Normalizes an IP address to the form that brokers compare. Returns other text unchanged.</summary>
    public static string NormalizeHost(string text) => AddressText.ParseOrNull(text) is { } address ? Caller.FormatAddress(address) : text;

    /// <summary>Converts an ACL to the authorizer's representation.</summary>
    public static AclEntry ToAuthorizerAcl(Acl acl) =>
        new(
            (ResourceKind)acl.Resource,
            acl.Name,
            acl.IsPrefix ? NamePattern.Prefixed : NamePattern.Literal,
            acl.Principal,
            acl.Host,
            (AclOperationCode)acl.Operation,
            acl.IsDenial
        );

    /// <summary>Returns the reason why a valid ACL can never match, or null if it can match.</summary>
    public static string? FindIneffectiveReason(Acl acl)
    {
        if (acl is { IsPrefix: true, Name: All })
        {
            return "no name begins with '*'; use the literal pattern * to match all names";
        }

        if (acl.Resource == AclResource.Topic && acl.Name != All && acl.Name.Contains('*', StringComparison.Ordinal))
        {
            return "'*' is a wildcard only at the end, and topic names cannot contain it";
        }

        if (!AppliesTo(acl.Operation, acl.Resource))
        {
            return $"{acl.Operation} does not apply to the resource type {acl.Resource}";
        }

        if (acl.Host != All && !acl.Host.Contains('/', StringComparison.Ordinal) && AddressText.ParseOrNull(acl.Host) is null)
        {
            return $"{acl.Host} is not an IP address, and host names are not resolved";
        }

        if (acl.Host != NormalizeHost(acl.Host))
        {
            return $"brokers compare this address as {NormalizeHost(acl.Host)}";
        }

        if (acl.Principal.Split(':', 2) is ["user" or "USER", var name])
        {
            return $"principal types are case-sensitive; write User:{name}";
        }

        // The colon may be a part of a certificate's name, as in CN=system:node.
        if (acl.Principal.Split(':', 2) is not [var type, _] || type.Contains('=', StringComparison.Ordinal))
        {
            return $"{acl.Principal} has no principal type; write User:{acl.Principal}";
        }

        return null;
    }
}
