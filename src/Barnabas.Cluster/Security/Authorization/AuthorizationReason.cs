namespace Barnabas.Cluster.Security.Authorization;

/// <summary>The explanation of an authorization result. Immutable.</summary>
/// <param name="IsAllowed">Whether the operation is allowed.</param>
/// <param name="Text">The human-readable reason.</param>
/// <param name="Rule">The deciding ACL, or null if none applies.</param>
public sealed record AuthorizationReason(bool IsAllowed, string Text, AclEntry? Rule);
