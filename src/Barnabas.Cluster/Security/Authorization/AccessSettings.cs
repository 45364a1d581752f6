namespace Barnabas.Cluster.Security.Authorization;

/// <summary>What goes besides the rules. Immutable.</summary>
/// <param name="SuperUsers">Who may do everything, whatever rules say, as <c>User:admin</c>.</param>
/// <param name="AllowsWithoutRule">True where everybody may do everything with what no rule speaks about.</param>
public sealed record AccessSettings(IReadOnlySet<string> SuperUsers, bool AllowsWithoutRule)
{
    /// <summary>Only rules allow something.</summary>
    public static AccessSettings None { get; } = new(new HashSet<string>(StringComparer.Ordinal), AllowsWithoutRule: false);
}
