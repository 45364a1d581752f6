namespace Barnabas.Cluster.Security.Authorization;

/// <summary>Why somebody may or may not do something. Immutable.</summary>
/// <param name="IsAllowed">Whether he may.</param>
/// <param name="Text">Why, for people.</param>
/// <param name="Rule">The rule that decides; null where none does.</param>
public sealed record AccessReason(bool IsAllowed, string Text, AccessRule? Rule);
