using Barnabas.Messages;

namespace Barnabas.Cluster.Security.Authorization;

/// <summary>How the name in a rule or a filter is meant, with Kafka's numbers.</summary>
public enum NamePattern : sbyte
{
    Unknown = 0,

    /// <summary>In filters only: whatever the pattern is, with the same name.</summary>
    Any = 1,

    /// <summary>In filters only: every rule that speaks about the name.</summary>
    Match = 2,

    /// <summary>The name, or <c>*</c> for all.</summary>
    Literal = 3,

    /// <summary>All names that begin so.</summary>
    Prefixed = 4,
}

/// <summary>One rule on who may do what, as the metadata has it. Immutable.</summary>
/// <param name="Kind">What it speaks about.</param>
/// <param name="Name">Of which: see <paramref name="Pattern"/>.</param>
/// <param name="Pattern">Literal or prefixed.</param>
/// <param name="Principal">Who, as <c>User:alice</c>; <see cref="Everybody"/> for all users.</param>
/// <param name="Host">From where: an address, <c>*</c> for anywhere, or a network where the cluster knows those.</param>
/// <param name="Operation">What.</param>
/// <param name="IsDenial">True when it forbids, which goes before all that allows.</param>
public sealed record AccessRule(
    ResourceKind Kind, string Name, NamePattern Pattern, string Principal, string Host, AccessOperation Operation, bool IsDenial)
{
    /// <summary>The name for all names, and the host for all hosts.</summary>
    public const string Anything = "*";

    /// <summary>The principal for all users.</summary>
    public const string Everybody = "User:*";

    /// <summary>Kafka's numbers for what a rule does.</summary>
    public const sbyte Denies = 2, Allows = 3;

    /// <summary>The rule of a record.</summary>
    public static AccessRule Of(AccessControlEntryRecord record) => new(
        (ResourceKind)record.ResourceType, record.ResourceName, (NamePattern)record.PatternType, record.Principal, record.Host,
        (AccessOperation)record.Operation, record.PermissionType == Denies);

    /// <summary>True when it speaks about this name.</summary>
    public bool Names(string name) => Pattern == NamePattern.Prefixed ? name.StartsWith(Name, StringComparison.Ordinal) : Name == name || Name == Anything;

    /// <summary>
    /// The operations that it decides on, a bit for each number. Who is allowed to change something may look at it; a denial takes just what it
    /// names.
    /// </summary>
    public int Operations
    {
        get
        {
            const int Describe = 1 << (int)AccessOperation.Describe, DescribeConfigs = 1 << (int)AccessOperation.DescribeConfigs;
            var named = ResourceKinds.Bit(Operation);
            return Operation == AccessOperation.All ? ~0
                : IsDenial ? named
                : Operation switch
                {
                    AccessOperation.Read or AccessOperation.Write or AccessOperation.Delete or AccessOperation.Alter => named | Describe,
                    AccessOperation.AlterConfigs => named | DescribeConfigs,
                    _ => named,
                };
        }
    }

    /// <summary>For people: <c>deny User:alice Read on Topic orders from *</c>.</summary>
    public override string ToString() =>
        $"{(IsDenial ? "deny" : "allow")} {Principal} {Operation} on {Kind} {Name}{(Pattern == NamePattern.Prefixed ? "*" : "")} from {Host}";
}
