using System.Globalization;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Text;
using Barnabas.Client.Connections;
using Barnabas.Client.OAuth;
using Barnabas.Client.Options;
using Barnabas.Client.Schemas;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Client.SchemaRegistry;

/// <summary>The options of a <see cref="SchemaRegistryClient"/>. Owned by the caller; the client copies them.</summary>
/// <remarks>An empty name or path counts as null.</remarks>
public sealed class SchemaRegistryOptions
{
    /// <summary>
    /// The HTTP or HTTPS addresses of one registry, separated by commas (<c>schema.registry.url</c>). A request goes to the next address if
    /// one does not respond. Required.
    /// </summary>
    public string Url { get; set; } = "";

    /// <summary>The user name for HTTP Basic authentication, without a colon. Null, the default, sends none.</summary>
    public string? Username
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>The password of <see cref="Username"/>.</summary>
    public string? Password { get; set; }

    /// <summary>Returns a bearer token, instead of <see cref="Username"/>. It is called on any thread, for each request.</summary>
    public Func<string>? TokenProvider { get; set; }

    /// <summary>
    /// The identity provider and the credentials with which the client requests its bearer tokens (<c>bearer.auth.*</c>), instead of
    /// <see cref="TokenProvider"/>.
    /// </summary>
    public OAuthClientCredentials OAuth { get; } = new();

    /// <summary>Confluent Cloud's registry ID, which is sent with each request (<c>bearer.auth.logical.cluster</c>), or null.</summary>
    public string? LogicalCluster
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>Confluent Cloud's identity pool, which is sent with each request (<c>bearer.auth.identity.pool.id</c>), or null.</summary>
    public string? IdentityPoolId
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>
    /// The PEM file or the directory of trusted certificate authorities for HTTPS. Null, the default, uses the system's trust store.
    /// </summary>
    public string? CaFile
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>The PEM, PKCS#12 or JKS file of the client certificate and its key (<c>ssl.keystore.location</c>), or null.</summary>
    public string? CertificateFile
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>The password of <see cref="CertificateFile"/> (<c>ssl.keystore.password</c>), or null.</summary>
    public string? KeystorePassword { get; set; }

    /// <summary>
    /// Whether the registry's certificate is verified (<c>enable.ssl.certificate.verification</c>). The default is true. False lets any
    /// server impersonate the registry.
    /// </summary>
    public bool VerifyCertificate { get; set; } = true;

    /// <summary>Customizes the TLS options of each address, after all other settings are applied.</summary>
    public Action<SslClientAuthenticationOptions>? ConfigureTls { get; set; }

    /// <summary>The time limit of one request to one address, at least 1 millisecond. The default is 10 seconds.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The number of schemas that the client caches, and each deserializer too, at least 1. A full cache is emptied. The default is 1,000.
    /// </summary>
    public int MaxCachedSchemas { get; set; } = 1000;

    /// <summary>
    /// The schema IDs and GUIDs, separated by commas, whose records are unreadable if the registry lacks the schema or one of its
    /// references, or <c>*</c> for all. By default, consumers wait for a missing schema, because the registry may be empty or wrong.
    /// </summary>
    public string? AbandonedSchemaIds { get; set; }

    /// <summary>
    /// Receives warnings, such as a schema that differs from a serde's type. It runs on any thread and must not block. Its exceptions are
    /// ignored. By default, warnings go to standard error.
    /// </summary>
    public Action<string>? OnWarning { get; set; }

    /// <summary>The warning for each key that has no effect. They are reported when a client is created.</summary>
    internal OrderedDictionary<string, string> Warnings { get; } = new(StringComparer.Ordinal);

    /// <summary>True after <c>bearer.auth.credentials.source</c> was set.</summary>
    internal bool NeedsToken { get; set; }

    /// <summary>Creates options from configuration keys, such as those of Confluent's <c>SchemaRegistryConfig</c>.</summary>
    /// <inheritdoc cref="Set" path="/exception"/>
    public static SchemaRegistryOptions FromProperties(IEnumerable<KeyValuePair<string, string>> properties)
    {
        var options = new SchemaRegistryOptions();
        options.SetAll(properties);
        return options;
    }

    /// <summary>Sets an option by its key in Confluent's clients, such as <c>schema.registry.url</c>.</summary>
    /// <exception cref="ArgumentException">A value is invalid or not supported, or a key of the registry is unknown.</exception>
    public void Set(string key, string value) => SchemaRegistryKeys.Set(this, key, value);

    /// <summary>Calls <see cref="Set"/> for each key and value, in order.</summary>
    /// <inheritdoc cref="Set" path="/exception"/>
    public void SetAll(IEnumerable<KeyValuePair<string, string>> settings)
    {
        foreach (var (key, value) in settings)
        {
            Set(key, value);
        }
    }

    internal Predicate<SchemaTag> ParseAbandonedIds()
    {
        var items = (AbandonedSchemaIds ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return items is ["*"] ? _ => true : items.Select(Parse).ToHashSet().Contains;

        static SchemaTag Parse(string text) =>
            Guid.TryParse(text, out var guid) ? new(0, guid)
            : int.TryParse(text, CultureInfo.InvariantCulture, out var id) ? new(id)
            : throw new ArgumentException($"{nameof(AbandonedSchemaIds)} has '{text}'. Use IDs and GUIDs separated by commas, or only *.");
    }

    internal RegistryTransport CreateTransport(Action<string>? warn)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxCachedSchemas, 1);
        var timeout = TimeSpan.FromMilliseconds(Durations.ToMs(Timeout, 1));
        var urls = Url.Contains('@', StringComparison.Ordinal)
            ? throw new ArgumentException($"{nameof(Url)} must not contain credentials. Set {nameof(Username)} and {nameof(Password)}.")
            : RegistryTransport.ParseUrls(Url, nameof(Url));
        if (
            (CaFile ?? CertificateFile ?? (object?)ConfigureTls) is not null
            && !Array.TrueForAll(urls, url => url.Scheme == Uri.UriSchemeHttps)
        )
        {
            throw new ArgumentException(
                $"{nameof(CaFile)}, {nameof(CertificateFile)} and {nameof(ConfigureTls)} need HTTPS. Use https:// in {nameof(Url)}."
            );
        }

        foreach (var warning in Warnings.Values)
        {
            Warn(warning);
        }

        var tls = new ClientSecurity
        {
            CaFile = CaFile,
            CertificateFile = CertificateFile,
            KeystorePassword = KeystorePassword,
            VerifyCertificate = VerifyCertificate,
            ConfigureTls = ConfigureTls,
        };
        return new(urls, tls, CreateAuthorization((int)timeout.TotalMilliseconds, Warn), timeout, Warn)
        {
            Headers = [.. CreateHeader("target-sr-cluster", LogicalCluster), .. CreateHeader("Confluent-Identity-Pool-Id", IdentityPoolId)],
        };

        void Warn(string warning) => ClientOptions.Invoke(warn, warning);
    }

    private static KeyValuePair<string, string>[] CreateHeader(
        string name,
        string? value,
        [CallerArgumentExpression(nameof(value))] string option = ""
    ) =>
        value is null ? []
        : !value.AsSpan().ContainsAnyExceptInRange(' ', '~') ? [new(name, value)]
        : throw new ArgumentException($"{option} is '{value}'. Use only printable ASCII characters.");

    private Func<AuthenticationHeaderValue?> CreateAuthorization(int timeoutMs, Action<string> warn)
    {
        var hasPassword = Username is not null || !string.IsNullOrEmpty(Password);
        if ((hasPassword ? 1 : 0) + (TokenProvider is null ? 0 : 1) + (OAuth.TokenEndpointUrl is null ? 0 : 1) > 1)
        {
            throw new ArgumentException(
                $"Set either {nameof(TokenProvider)}, or {nameof(Username)} and {nameof(Password)}, or "
                    + $"OAuth.{nameof(OAuth.TokenEndpointUrl)}."
            );
        }

        var getToken = OAuth.TokenEndpointUrl is null
            ? TokenProvider
            : new TokenCache(new TokenEndpoint(OAuth, timeoutMs, warn).RequestAsync, ClientPlatform.Current.Time, warn).Get;
        if (getToken is not null)
        {
            return () => new("Bearer", getToken());
        }

        if (NeedsToken || (OAuth.ClientId ?? OAuth.ClientSecret ?? OAuth.AssertionFile) is not null)
        {
            throw new ArgumentException(
                $"Bearer authentication has no token. Set OAuth.{nameof(OAuth.TokenEndpointUrl)} (bearer.auth.token.endpoint.url), "
                    + $"or {nameof(TokenProvider)} (bearer.auth.token)."
            );
        }

        if (Username?.Contains(':', StringComparison.Ordinal) ?? hasPassword)
        {
            throw new ArgumentException($"{nameof(Password)} needs a {nameof(Username)}, which must not contain a colon.");
        }

        var credentials = Username is null ? null : Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Username}:{Password}"));
        return () => credentials is null ? null : new("Basic", credentials);
    }
}
