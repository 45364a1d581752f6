using Barnabas.Messages;

namespace Barnabas.Cluster.Security.Authorization;

/// <summary>The resource pattern type of an ACL or filter, numbered as in Kafka.</summary>
public enum NamePattern : sbyte
{
    Unknown = 0,

    /// <summary>In filters only: any pattern type with the same name.</summary>
    Any = 1,

    /// <summary>In filters only: every ACL that applies to the name.</summary>
    Match = 2,

    /// <summary>The exact name, or <c>*</c> for all names.</summary>
    Literal = 3,

    /// <summary>All names with this prefix.</summary>
    Prefixed = 4,
}

/// <summary>An access control entry and its resource pattern. Immutable.</summary>
/// <param name="Kind">The resource type.</param>
/// <param name="Name">The resource name or prefix.</param>
/// <param name="Pattern">Literal or prefixed.</param>
/// <param name="Principal">A principal such as <c>User:alice</c>, or <see cref="WildcardPrincipal"/>.</param>
/// <param name="Host">An IP address, <c>*</c> for any host, or a CIDR range if the metadata version supports it.</param>
/// <param name="Operation">The operation.</param>
/// <param name="IsDenial">Whether this is a deny ACL, which overrides all allow ACLs.</param>
public sealed record AclEntry(
    ResourceKind Kind,
    string Name,
    NamePattern Pattern,
    string Principal,
    string Host,
    AclOperationCode Operation,
    bool IsDenial
)
{
    /// <summary>The wildcard for resource names and hosts.</summary>
    public const string Wildcard = "*";

    /// <summary>The wildcard principal.</summary>
    public const string WildcardPrincipal = "User:*";

    /// <summary>Kafka's permission type codes.</summary>
    public const sbyte Deny = 2,
        Allow = 3;

    public static AclEntry From(AccessControlEntryRecord record) =>
        new(
            (ResourceKind)record.ResourceType,
            record.ResourceName,
            (NamePattern)record.PatternType,
            record.Principal,
            record.Host,
            (AclOperationCode)record.Operation,
            record.PermissionType == Deny
        );

    /// <summary>Whether the ACL's resource pattern matches the name.</summary>
    public bool MatchesName(string name) =>
        Pattern == NamePattern.Prefixed ? name.StartsWith(Name, StringComparison.Ordinal) : Name == name || Name == Wildcard;

    /// <summary>
    /// The bit mask of operations that the ACL covers. Allowing Read, Write, Delete or Alter implies Describe, and allowing AlterConfigs
    /// implies DescribeConfigs. A deny ACL covers only the operation that it names.
    /// </summary>
    public int Operations
    {
        get
        {
            const int Describe = 1 << (int)AclOperationCode.Describe,
                DescribeConfigs = 1 << (int)AclOperationCode.DescribeConfigs;
            var named = ResourceKinds.Bit(Operation);
            return Operation == AclOperationCode.All ? ~0
                : IsDenial ? named
                : Operation switch
                {
                    AclOperationCode.Read or AclOperationCode.Write or AclOperationCode.Delete or AclOperationCode.Alter => named
                        | Describe,
                    AclOperationCode.AlterConfigs => named | DescribeConfigs,
                    _ => named,
                };
        }
    }

    /// <summary>Formats the ACL for display: <c>deny User:alice Read on Topic orders from *</c>.</summary>
    public override string ToString() =>
        $"{(IsDenial ? "deny" : "allow")} {Principal} {Operation} on {Kind} "
        + $"{Name}{(Pattern == NamePattern.Prefixed ? "*" : "")} from {Host}";
}
