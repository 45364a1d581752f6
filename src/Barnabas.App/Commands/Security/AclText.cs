using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Cluster.Topics;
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
    /// <param name="acl">The ACL.</param>
    /// <param name="allowsCommas">Whether to accept a resource name that looks like a list, as the name of a group may.</param>
    public static string? FindIneffectiveReason(Acl acl, bool allowsCommas = false)
    {
        if (acl is { IsPrefix: true, Name: All })
        {
            return "no name begins with '*'; use the literal pattern * to match all names";
        }

        if (acl.Resource == AclResource.Topic && acl.Name != All && acl.Name.Contains('*', StringComparison.Ordinal))
        {
            return "'*' is a wildcard only at the end, and topic names cannot contain it";
        }

        var isDotPrefix = acl is { IsPrefix: true, Name: "." or ".." };
        if (acl.Resource == AclResource.Topic && acl.Name != All && !isDotPrefix && TopicNames.Validate(acl.Name) is not null)
        {
            return $"'{acl.Name}' is not a topic name, which has up to {TopicNames.MaxLength} letters, digits, '.', '_' and '-'; "
                + "write one ACL for each topic";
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

        // Such names are legal, but far more likely to be mistakes. A wrong grant shows itself, because the client fails.
        return acl switch
        {
            { IsDenial: false } => null,
            _ when isDotPrefix => "the pattern is a prefix, not a regular expression; write * to match all names",
            _ when type != "User" => $"authenticated principals have the type User, not '{type}'",
            _ => FindLiteralMistake(acl.Principal[(type.Length + 1)..]) ?? FindLiteralMistake(acl.Name, allowsCommas),
        };
    }

    private static string? FindLiteralMistake(string name, bool allowsCommas = false)
    {
        // The subject of a certificate has commas, and may have a wildcard host name.
        var plain = $"={name}".Replace("=*.", "", StringComparison.Ordinal).Replace("\\,", "", StringComparison.Ordinal);
        var mistake = name switch
        {
            All => null,
            _ when plain.Contains('*', StringComparison.Ordinal) => "its '*' is not a wildcard",
            _ when allowsCommas && name == name.Trim() => null,
            _ when name.Contains(',', StringComparison.Ordinal) && !name.Contains('=', StringComparison.Ordinal) => "it is not a list",
            _ when name != name.Trim() || plain.Contains(", ", StringComparison.Ordinal) => "its spaces count",
            _ => null,
        };
        return mistake is null ? null : $"'{name}' is compared literally, so {mistake}; write one ACL for each exact name";
    }
}
