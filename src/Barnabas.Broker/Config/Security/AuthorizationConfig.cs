using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Config.Security;

/// <summary>The authorization settings. Immutable and thread-safe.</summary>
public sealed class AuthorizationConfig
{
    /// <summary>The key that enables ACLs.</summary>
    public const string AuthorizerKey = "authorizer.class.name";

    /// <summary>The key that lists the super users.</summary>
    public const string SuperUsersKey = "super.users";

    /// <summary>The only supported value of <see cref="AuthorizerKey"/>.</summary>
    internal const string StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

    private const string AllowIfNoAclKey = "allow.everyone.if.no.acl.found";

    internal AuthorizationConfig(BrokerConfig config)
    {
        IsEnabled = config.Text(AuthorizerKey) is { Length: > 0 };
        IsShadow = config.Boolean("barnabas.authorizer.shadow");
        Settings = new AuthorizerSettings(SuperUsers(config).ToHashSet(StringComparer.Ordinal), config.Boolean(AllowIfNoAclKey));
    }

    /// <summary>Whether an authorizer is configured. Without one, every operation is allowed.</summary>
    public bool IsEnabled { get; }

    /// <summary>Whether denials are only logged and counted, not enforced.</summary>
    public bool IsShadow { get; }

    /// <summary>The super users and the default for resources without ACLs.</summary>
    public AuthorizerSettings Settings { get; }

    /// <summary>Returns the invalid key and an error message, or null if the settings are valid.</summary>
    internal static (string Key, string Text)? Validate(BrokerConfig config)
    {
        if (config.Text(AuthorizerKey) is { Length: > 0 } authorizer)
        {
            return authorizer != StandardAuthorizer
                    ? (AuthorizerKey, $"{AuthorizerKey} is {authorizer}, a Java plugin that Barnabas cannot load; use {StandardAuthorizer}")
                : SuperUsers(config).Select(ValidateSuperUser).FirstOrDefault(problem => problem is not null) is { } problem
                    ? (SuperUsersKey, problem)
                : null;
        }

        var unused = FindKeyThatNeedsAuthorizer(config);
        return unused is null
            ? null
            : (
                unused,
                $"{unused} has no effect without an authorizer, so every operation is allowed; "
                    + $"set {AuthorizerKey}={StandardAuthorizer}, or remove it"
            );
    }

    private static string[] SuperUsers(BrokerConfig config) =>
        config.Text(SuperUsersKey)!.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static string? ValidateSuperUser(string user)
    {
        var type = user.IndexOf(':');
        return type <= 0 ? $"{SuperUsersKey} contains {user}, which is not a principal; write User:{user}"
            // A distinguished name may contain commas, so only a comma that is followed by a principal type is a mistake.
            : user.Contains($",{user[..(type + 1)]}", StringComparison.Ordinal)
            || user.Contains($", {user[..(type + 1)]}", StringComparison.Ordinal)
                ? $"{SuperUsersKey} contains the single principal {user}; separate principals with semicolons, not commas"
            : null;
    }

    private static string? FindKeyThatNeedsAuthorizer(BrokerConfig config)
    {
        if (SuperUsers(config).Any())
        {
            return SuperUsersKey;
        }

        if (config.Find(AllowIfNoAclKey) is not null && !config.Boolean(AllowIfNoAclKey))
        {
            return AllowIfNoAclKey;
        }

        return config.Boolean("barnabas.authorizer.shadow") ? "barnabas.authorizer.shadow" : null;
    }
}
