using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Config.Security;

/// <summary>Who may do what, as far as the configuration says it. Immutable, for any thread.</summary>
public sealed class AccessConfig
{
    /// <summary>The key that switches rules on.</summary>
    public const string AuthorizerKey = "authorizer.class.name";

    /// <summary>The key that names who may do everything.</summary>
    public const string SuperUsersKey = "super.users";

    /// <summary>The value of <see cref="AuthorizerKey"/> that does so.</summary>
    internal const string Standard = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

    private const string FreeKey = "allow.everyone.if.no.acl.found";

    internal AccessConfig(BrokerConfig config)
    {
        IsOn = config.Text(AuthorizerKey) is { Length: > 0 };
        IsShadow = config.Boolean("barnabas.authorizer.shadow");
        Settings = new AccessSettings(SuperUsers(config).ToHashSet(StringComparer.Ordinal), config.Boolean(FreeKey));
    }

    /// <summary>False where everybody may do everything.</summary>
    public bool IsOn { get; }

    /// <summary>True where rules are only tried out.</summary>
    public bool IsShadow { get; }

    /// <summary>What goes besides the rules.</summary>
    public AccessSettings Settings { get; }

    /// <summary>What is wrong, with the key to change; null when nothing is.</summary>
    internal static (string Key, string Text)? Problem(BrokerConfig config)
    {
        if (config.Text(AuthorizerKey) is { Length: > 0 } authorizer)
        {
            return authorizer != Standard
                ? (AuthorizerKey, $"{AuthorizerKey} is {authorizer}, a plug-in that cannot be loaded here; use {Standard}")
                : SuperUsers(config).Select(ProblemOf).FirstOrDefault(problem => problem is not null) is { } problem ? (SuperUsersKey, problem) : null;
        }

        var unused = SuperUsers(config).Any() ? SuperUsersKey
            : config.Find(FreeKey) is not null && !config.Boolean(FreeKey) ? FreeKey
            : config.Boolean("barnabas.authorizer.shadow") ? "barnabas.authorizer.shadow" : null;
        return unused is null ? null
            : (unused, $"{unused} protects nothing without an authorizer, and everybody may do everything; set {AuthorizerKey}={Standard}, or leave it out");
    }

    private static string[] SuperUsers(BrokerConfig config) =>
        config.Text(SuperUsersKey)!.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static string? ProblemOf(string user)
    {
        var type = user.IndexOf(':');
        return type <= 0 ? $"{SuperUsersKey} has {user}, which is no user; write User:{user}"

            // Names of certificates have commas too, but no second type.
            : user.Contains($",{user[..(type + 1)]}", StringComparison.Ordinal) || user.Contains($", {user[..(type + 1)]}", StringComparison.Ordinal)
                ? $"{SuperUsersKey} has one user of the name {user}; put a semicolon between users, not a comma"
            : null;
    }
}
