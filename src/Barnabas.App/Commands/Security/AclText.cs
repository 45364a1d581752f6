using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Acl = Barnabas.Client.Administering.Acl;
using AclOperation = Barnabas.Client.Administering.AclOperation;
using AclResource = Barnabas.Client.Administering.AclResource;

namespace Barnabas.App.Commands.Security;

/// <summary>Parses and formats ACLs for the command line, and detects ACLs that cannot match. Stateless.</summary>
internal static class AclText
{
    /// <summary>The accepted forms of a resource.</summary>
    public const string Resources = "topic:NAME, group:NAME, transaction:ID, token:ID, user:NAME or cluster";

    private const string All = "*";

    private static readonly (string Word, AclResource Kind)[] Kinds =
    [
        ("topic", AclResource.Topic), ("group", AclResource.Group), ("cluster", AclResource.Cluster),
        ("transaction", AclResource.TransactionalId),
        ("token", AclResource.DelegationToken), ("user", AclResource.User),
    ];

    /// <summary>Parses a principal. A name without a type, such as <c>alice</c>, is a user.</summary>
    public static string ParsePrincipal(string text) =>
        text.Contains(':', StringComparison.Ordinal) ? text : $"{Barnabas.Cluster.Security.Principal.UserType}:{text}";

    /// <summary>Parses an operation, written as one word or with the hyphens of Kafka's tools.</summary>
    /// <exception cref="ArgumentException">The operation is unknown.</exception>
    public static AclOperation ParseOperation(string text)
    {
        // Enum.TryParse would also accept numbers and lists of names.
        var word = text.Trim().Replace("-", "", StringComparison.Ordinal).Replace("_", "", StringComparison.Ordinal);
        string[] names = [.. Enum.GetNames<AclOperation>().Skip(1)];
        return Array.Find(names, name => name.Equals(word, StringComparison.OrdinalIgnoreCase)) is { } found
            ? Enum.Parse<AclOperation>(found)
            : throw new ArgumentException($"unknown operation '{text}'; the operations are {string.Join(", ", names)}");
    }

    /// <summary>Whether an operation applies to a resource type.</summary>
    public static bool AppliesTo(AclOperation operation, AclResource kind) => operation == AclOperation.All
        || (ResourceKinds.GetOperations((ResourceKind)kind) & ResourceKinds.Bit((AclOperationCode)operation)) != 0;

    /// <summary>
    /// Parses a resource pattern: <c>topic:orders</c> is literal, <c>topic:orders-*</c> is a prefix, and <c>topic:*</c> is the wildcard.
    /// </summary>
    /// <exception cref="ArgumentException">The pattern is invalid.</exception>
    public static (AclResource Kind, string Name, bool IsPrefix) ParseResource(string text)
    {
        var parts = text.Split(':', 2);
        var kind = Array.Find(Kinds, entry => entry.Word == parts[0]).Kind;
        if (kind == AclResource.Cluster && parts.Length == 1)
        {
            return (kind, Acl.ClusterName, false);
        }

        if (kind is AclResource.Unknown or AclResource.Cluster || parts.Length == 1 || parts[1].Length == 0)
        {
            throw new ArgumentException($"'{text}' is not a resource; expected {Resources}");
        }

        var name = kind == AclResource.User && parts[1] != All ? ParsePrincipal(parts[1]) : parts[1];
        return name.Length > 1 && name.EndsWith('*') ? (kind, name[..^1], true) : (kind, name, false);
    }

    /// <summary>Formats the resource of an ACL in the form that <see cref="ParseResource"/> parses.</summary>
    public static string FormatResource(Acl acl) => acl.Resource == AclResource.Cluster ? "cluster"
        : $"{Array.Find(Kinds, entry => entry.Kind == acl.Resource).Word ?? $"{acl.Resource}"}:{acl.Name}{(acl.IsPrefix ? All : "")}";

    /// <summary>Normalizes an IP address to the form that brokers compare. Returns other text unchanged.</summary>
    public static string NormalizeHost(string text) => AddressText.ParseOrNull(text) is { } address ? Caller.FormatAddress(address) : text;

    /// <summary>Converts an ACL to the authorizer's representation.</summary>
    public static AclEntry ToAuthorizerAcl(Acl acl) => new(
        (ResourceKind)acl.Resource, acl.Name, acl.IsPrefix ? NamePattern.Prefixed : NamePattern.Literal, acl.Principal, acl.Host,
        (AclOperationCode)acl.Operation,
        acl.IsDenial);

    /// <summary>Returns the reason why a valid ACL can never match, or null if it can match.</summary>
    public static string? FindIneffectiveReason(Acl acl) =>
        acl is { IsPrefix: true, Name: All } ? "no name begins with '*'; use the literal pattern * to match all names"
        : acl.Resource == AclResource.Topic && acl.Name != All && acl.Name.Contains('*', StringComparison.Ordinal)
            ? "'*' is a wildcard only at the end, and topic names cannot contain it"
        : !AppliesTo(acl.Operation, acl.Resource) ? $"{acl.Operation} does not apply to the resource type {acl.Resource}"
        : acl.Host != All && !acl.Host.Contains('/', StringComparison.Ordinal) && AddressText.ParseOrNull(acl.Host) is null
            ? $"{acl.Host} is not an IP address, and host names are not resolved"
        : acl.Host != NormalizeHost(acl.Host) ? $"brokers compare this address as {NormalizeHost(acl.Host)}"
        : !acl.Principal.Contains(':', StringComparison.Ordinal) ? $"{acl.Principal} has no principal type; write User:{acl.Principal}"
        : null;
}
