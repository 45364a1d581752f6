using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Config.Security;

/// <summary>The authorization settings. Immutable and thread-safe.</summary>
public sealed class AccessConfig
{
    /// <summary>The key that enables ACLs.</summary>
    public const string AuthorizerKey = "authorizer.class.name";

    /// <summary>The key that lists the super users.</summary>
    public const string SuperUsersKey = "super.users";

    /// <summary>The only supported value of <see cref="AuthorizerKey"/>.</summary>
    internal const string Standard = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

    private const string FreeKey = "allow.everyone.if.no.acl.found";

    internal AccessConfig(BrokerConfig config)
    {
        IsOn = config.Text(AuthorizerKey) is { Length: > 0 };
        IsShadow = config.Boolean("barnabas.authorizer.shadow");
        Settings = new AccessSettings(SuperUsers(config).ToHashSet(StringComparer.Ordinal), config.Boolean(FreeKey));
    }

    /// <summary>Whether an authorizer is configured. Without one, every operation is allowed.</summary>
    public bool IsOn { get; }

    /// <summary>Whether denials are only logged and counted, not enforced.</summary>
    public bool IsShadow { get; }

    /// <summary>The super users and the default for resources without ACLs.</summary>
    public AccessSettings Settings { get; }

    /// <summary>Returns the invalid key and an error message, or null if the settings are valid.</summary>
    internal static (string Key, string Text)? Problem(BrokerConfig config)
    {
        if (config.Text(AuthorizerKey) is { Length: > 0 } authorizer)
        {
            return authorizer != Standard
                ? (AuthorizerKey, $"{AuthorizerKey} is {authorizer}, a Java plugin that Barnabas cannot load; use {Standard}")
                : SuperUsers(config).Select(ProblemOf).FirstOrDefault(problem => problem is not null) is { } problem ? (SuperUsersKey, problem) : null;
        }

        var unused = SuperUsers(config).Any() ? SuperUsersKey
            : config.Find(FreeKey) is not null && !config.Boolean(FreeKey) ? FreeKey
            : config.Boolean("barnabas.authorizer.shadow") ? "barnabas.authorizer.shadow" : null;
        return unused is null ? null
            : (unused, $"{unused} has no effect without an authorizer, so every operation is allowed; set {AuthorizerKey}={Standard}, or remove it");
    }

    private static string[] SuperUsers(BrokerConfig config) =>
        config.Text(SuperUsersKey)!.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static string? ProblemOf(string user)
    {
        var type = user.IndexOf(':');
        return type <= 0 ? $"{SuperUsersKey} contains {user}, which is not a principal; write User:{user}"

            // Distinguished names also contain commas, but not a second principal type.
            : user.Contains($",{user[..(type + 1)]}", StringComparison.Ordinal) || user.Contains($", {user[..(type + 1)]}", StringComparison.Ordinal)
                ? $"{SuperUsersKey} contains the single principal {user}; separate principals with semicolons, not commas"
            : null;
    }
}
