using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Acl = Barnabas.Client.Administering.Acl;
using AclOperation = Barnabas.Client.Administering.AclOperation;
using AclResource = Barnabas.Client.Administering.AclResource;

namespace Barnabas.App.Commands.Security;

/// <summary>How people write rules on who may do what, and what is odd about some. Stateless.</summary>
internal static class AclText
{
    /// <summary>What a resource may look like.</summary>
    public const string Resources = "topic:NAME, group:NAME, transaction:ID, token:ID, user:NAME or cluster";

    private const string All = "*";

    private static readonly (string Word, AclResource Kind)[] Kinds =
    [
        ("topic", AclResource.Topic), ("group", AclResource.Group), ("cluster", AclResource.Cluster), ("transaction", AclResource.TransactionalId),
        ("token", AclResource.DelegationToken), ("user", AclResource.User),
    ];

    /// <summary>A principal: <c>alice</c> is the user of that name.</summary>
    public static string Principal(string text) => text.Contains(':', StringComparison.Ordinal) ? text : $"{Barnabas.Cluster.Security.Principal.UserType}:{text}";

    /// <summary>An operation, in one word or with the hyphens of Kafka's tools.</summary>
    /// <exception cref="ArgumentException">There is none of this name.</exception>
    public static AclOperation Operation(string text)
    {
        // Enum.TryParse alone takes numbers, and several names at once.
        var word = text.Trim().Replace("-", "", StringComparison.Ordinal).Replace("_", "", StringComparison.Ordinal);
        string[] names = [.. Enum.GetNames<AclOperation>().Skip(1)];
        return Array.Find(names, name => name.Equals(word, StringComparison.OrdinalIgnoreCase)) is { } found ? Enum.Parse<AclOperation>(found)
            : throw new ArgumentException($"there is no operation '{text}'; there are {string.Join(", ", names)}");
    }

    /// <summary>True for an operation that there is for this kind of thing.</summary>
    public static bool GoesWith(AclOperation operation, AclResource kind) => operation == AclOperation.All
        || (ResourceKinds.OperationsOf((ResourceKind)kind) & ResourceKinds.Bit((AccessOperation)operation)) != 0;

    /// <summary>A resource: <c>topic:orders</c>, <c>topic:orders-*</c> for all that begin so, <c>topic:*</c> for all.</summary>
    /// <exception cref="ArgumentException">It is none.</exception>
    public static (AclResource Kind, string Name, bool IsPrefix) Resource(string text)
    {
        var parts = text.Split(':', 2);
        var kind = Array.Find(Kinds, each => each.Word == parts[0]).Kind;
        if (kind == AclResource.Cluster && parts.Length == 1)
        {
            return (kind, Acl.ClusterName, false);
        }

        if (kind is AclResource.Unknown or AclResource.Cluster || parts.Length == 1 || parts[1].Length == 0)
        {
            throw new ArgumentException($"'{text}' is nothing that rules speak about; write {Resources}");
        }

        var name = kind == AclResource.User && parts[1] != All ? Principal(parts[1]) : parts[1];
        return name.Length > 1 && name.EndsWith('*') ? (kind, name[..^1], true) : (kind, name, false);
    }

    /// <summary>The resource of a rule, as <see cref="Resource"/> reads it.</summary>
    public static string Of(Acl acl) => acl.Resource == AclResource.Cluster ? "cluster"
        : $"{Array.Find(Kinds, each => each.Kind == acl.Resource).Word ?? $"{acl.Resource}"}:{acl.Name}{(acl.IsPrefix ? All : "")}";

    /// <summary>An address as brokers compare it; anything else as it is.</summary>
    public static string Host(string text) => AddressText.Find(text) is { } address ? Caller.TextOf(address) : text;

    /// <summary>The rule as brokers judge by it.</summary>
    public static AccessRule RuleOf(Acl acl) => new(
        (ResourceKind)acl.Resource, acl.Name, acl.IsPrefix ? NamePattern.Prefixed : NamePattern.Literal, acl.Principal, acl.Host, (AccessOperation)acl.Operation,
        acl.IsDenial);

    /// <summary>Why a rule matches nothing, though the cluster takes it; null for one that may.</summary>
    public static string? Oddity(Acl acl) =>
        acl is { IsPrefix: true, Name: All } ? "no name begins with '*'; for all names the pattern is literal"
        : acl.Resource == AclResource.Topic && acl.Name != All && acl.Name.Contains('*', StringComparison.Ordinal) ? "only at the end a '*' stands for more, and no topic has one in its name"
        : !GoesWith(acl.Operation, acl.Resource) ? $"nothing asks for {acl.Operation} on a {acl.Resource}"
        : acl.Host != All && !acl.Host.Contains('/', StringComparison.Ordinal) && AddressText.Find(acl.Host) is null
            ? $"{acl.Host} is no address, and names of hosts are not looked up"
        : acl.Host != Host(acl.Host) ? $"brokers write the address {Host(acl.Host)}"
        : !acl.Principal.Contains(':', StringComparison.Ordinal) ? $"{acl.Principal} has no type; users are User:{acl.Principal}"
        : null;
}
