namespace Barnabas.Client.Administering;

/// <summary>A user with a password. Immutable.</summary>
/// <param name="Name">By which he logs in.</param>
/// <param name="Mechanisms">How he can.</param>
public sealed record UserInfo(string Name, IReadOnlyList<SaslMechanism> Mechanisms);
