using Barnabas.Client.SchemaRegistry;

namespace Barnabas.Client.Options;

/// <summary>The configuration keys of Confluent's schema registry clients. Stateless.</summary>
internal static class SchemaRegistryKeys
{
    private const string Prefix = "schema.registry.";

    /// <summary>The keys without their prefix.</summary>
    private static readonly Dictionary<string, Action<SchemaRegistryOptions, ClientSetting>> Keys = new(StringComparer.Ordinal)
    {
        ["url"] = (options, value) => options.Url = value.Text,
        ["request.timeout.ms"] = (options, value) => options.Timeout = TimeSpan.FromMilliseconds(value.Int(1)),
        ["max.cached.schemas"] = (options, value) => options.MaxCachedSchemas = value.Int(1),
        ["ssl.ca.location"] = (options, value) => options.CaFile = value.CaLocation(),
        ["ssl.keystore.location"] = (options, value) => options.CertificateFile = value.Text,
        ["ssl.keystore.password"] = (options, value) => options.KeystorePassword = value.Text,
        ["enable.ssl.certificate.verification"] = (options, value) => options.VerifyCertificate = value.Bool(),
        ["basic.auth.user.info"] = SetUserInfo,
        ["basic.auth.credentials.source"] = Reject("set schema.registry.basic.auth.user.info, or Username and Password", "USER_INFO"),
        ["bearer.auth.credentials.source"] = SetBearerSource,
        ["bearer.auth.token"] = (options, value) => options.TokenProvider = value.Text.Length == 0 ? null : () => value.Text,
        ["bearer.auth.token.endpoint.url"] = (options, value) => options.OAuth.TokenEndpointUrl = value.Text,
        ["bearer.auth.issuer.endpoint.url"] = (options, value) => options.OAuth.TokenEndpointUrl = value.Text,
        ["bearer.auth.token.endpoint.query"] = Reject("this client uses no cloud identity; return the token from TokenProvider"),
        ["bearer.auth.client.id"] = (options, value) => options.OAuth.ClientId = value.Text,
        ["bearer.auth.client.secret"] = (options, value) => options.OAuth.ClientSecret = value.Text,
        ["bearer.auth.scope"] = (options, value) => options.OAuth.Scope = value.Text,
        ["bearer.auth.logical.cluster"] = (options, value) => options.LogicalCluster = value.Text,
        ["bearer.auth.identity.pool.id"] = (options, value) => options.IdentityPoolId = value.Text,

        // Ignoring another strategy would register schemas under the wrong subjects.
        ["key.subject.name.strategy"] = Reject("pass the subject when you create the serde", "Topic"),
        ["value.subject.name.strategy"] = Reject("pass the subject when you create the serde", "Topic"),
        ["max.retries"] = Ignore,
        ["retries.wait.ms"] = Ignore,
        ["retries.max.wait.ms"] = Ignore,
        ["connections.max.per.server"] = Ignore,
        ["latest.cache.ttl.secs"] = Ignore,
    };

    /// <summary>Applies a setting, or records a warning for a key that is not the registry's.</summary>
    /// <exception cref="ArgumentException">The value is invalid, or the key is the registry's and unknown.</exception>
    public static void Set(SchemaRegistryOptions options, string key, string value)
    {
        // The Java client has no prefix for these keys. Any other key without it is meant for the brokers.
        var name =
            key.StartsWith(Prefix, StringComparison.Ordinal) ? key[Prefix.Length..]
            : key.StartsWith("basic.auth.", StringComparison.Ordinal) || key.StartsWith("bearer.auth.", StringComparison.Ordinal) ? key
            : null;
        if (name is null)
        {
            options.Warnings[key] = $"the setting {key} has no effect on a schema registry client, whose keys begin with {Prefix}";
        }
        else if (Keys.TryGetValue(name, out var set))
        {
            set(options, new ClientSetting(key, name == "basic.auth.user.info" ? value : value.Trim()));
        }
        else
        {
            throw new ArgumentException($"the setting {key} is unknown; remove it, or set a property of {nameof(SchemaRegistryOptions)}");
        }
    }

    /// <summary>Returns the key for a property name of Confluent's class, or for a key with or without its prefix, or null.</summary>
    public static string? FindKey(string name)
    {
        var bare = name.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase) ? name[Prefix.Length..] : name;
        var found = bare.Equals("MaxConnectionsPerServer", StringComparison.OrdinalIgnoreCase)
            ? "connections.max.per.server"
            : Keys.Keys.FirstOrDefault(key =>
                key.Equals(bare, StringComparison.OrdinalIgnoreCase)
                || key.Replace(".", "", StringComparison.Ordinal).Equals(bare, StringComparison.OrdinalIgnoreCase)
            );
        return found is null ? null : Prefix + found;
    }

    private static void SetUserInfo(SchemaRegistryOptions options, ClientSetting value) =>
        (options.Username, options.Password) = value.Text.Split(':', 2) switch
        {
            [""] => (null, null),
            [var user, var password] => ((string?)user, (string?)password),
            _ => throw new ArgumentException($"{value.Key}: the value has no colon; write USER:PASSWORD"),
        };

    private static void SetBearerSource(SchemaRegistryOptions options, ClientSetting value)
    {
        Reject("use STATIC_TOKEN or OAUTHBEARER, or return the token from TokenProvider", "STATIC_TOKEN", "OAUTHBEARER", "CUSTOM")(
            options,
            value
        );
        options.NeedsToken = value.Text.Length > 0;
    }

    private static void Ignore(SchemaRegistryOptions options, ClientSetting value) =>
        options.Warnings[value.Key] = $"the setting {value.Key} has no effect in this client";

    // The error does not quote the value, which may be a secret.
    private static Action<SchemaRegistryOptions, ClientSetting> Reject(string advice, params string[] matchingValues) =>
        (_, value) =>
        {
            if (!value.IsOneOf(matchingValues))
            {
                throw new ArgumentException($"{value.Key}: this value is not supported: {advice}");
            }
        };
}
