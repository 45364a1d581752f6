namespace Barnabas.Client.Administering;

/// <summary>A user with SCRAM credentials. Immutable.</summary>
/// <param name="Name">The user name.</param>
/// <param name="Mechanisms">The mechanisms for which the user has credentials.</param>
public sealed record UserInfo(string Name, IReadOnlyList<SaslMechanism> Mechanisms);
