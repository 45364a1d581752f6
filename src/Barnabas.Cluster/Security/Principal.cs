namespace Barnabas.Cluster.Security;

/// <summary>An identity as it appears in ACLs and super.users, such as <c>User:alice</c>. Comparison is case-sensitive.</summary>
/// <param name="Type">The principal type; <c>User</c> for all of Kafka's built-in authentication mechanisms.</param>
/// <param name="Name">The name, unmodified.</param>
public sealed record Principal(string Type, string Name)
{
    /// <summary>The principal type of authenticated users and applications.</summary>
    public const string UserType = "User";

    /// <summary>The principal of unauthenticated connections.</summary>
    public static Principal Anonymous { get; } = new(UserType, "ANONYMOUS");

    /// <inheritdoc/>
    public override string ToString() => $"{Type}:{Name}";
}
