using Barnabas.Client.Administering;

namespace Barnabas.Operations.Text;

/// <summary>Parses and formats the parts of an ACL as operators write them. Stateless.</summary>
internal static class AclSyntax
{
    /// <summary>The accepted forms of a resource.</summary>
    public const string Resources = "topic:NAME, group:NAME, transaction:ID, token:ID, user:NAME or cluster";

    private const string All = "*";

    private static readonly (string Word, AclResource Kind)[] Kinds =
    [
        ("topic", AclResource.Topic),
        ("group", AclResource.Group),
        ("cluster", AclResource.Cluster),
        ("transaction", AclResource.TransactionalId),
        ("token", AclResource.DelegationToken),
        ("user", AclResource.User),
    ];

    /// <summary>Parses a principal. A name without a type, such as <c>alice</c>, is a user.</summary>
    public static string ParsePrincipal(string text) => text.Contains(':', StringComparison.Ordinal) ? text : $"User:{text}";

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
    public static string FormatResource(Acl acl) =>
        acl.Resource == AclResource.Cluster
            ? "cluster"
            : $"{Array.Find(Kinds, entry => entry.Kind == acl.Resource).Word ?? $"{acl.Resource}"}:{acl.Name}{(acl.IsPrefix ? All : "")}";
}
