namespace Barnabas.Cluster.Security;

/// <summary>Who asks, as Kafka names him in access rules and super.users: <c>User:alice</c>. Compared letter by letter.</summary>
/// <param name="Type">What kind of name it is; <c>User</c> for all that Kafka's own ways to log in find out.</param>
/// <param name="Name">The name, as it came.</param>
public sealed record Principal(string Type, string Name)
{
    /// <summary>The type of names that people and programs log in with.</summary>
    public const string UserType = "User";

    /// <summary>Who did not have to say who he is.</summary>
    public static Principal Anonymous { get; } = new(UserType, "ANONYMOUS");

    /// <inheritdoc/>
    public override string ToString() => $"{Type}:{Name}";
}
