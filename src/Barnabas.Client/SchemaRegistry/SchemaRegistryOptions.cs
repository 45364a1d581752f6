using System.Globalization;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Text;
using Barnabas.Client.Options;
using Barnabas.Client.Schemas;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Client.SchemaRegistry;

/// <summary>The options of a <see cref="SchemaRegistryClient"/>. Owned by the caller; the client copies them.</summary>
public sealed class SchemaRegistryOptions
{
    /// <summary>
    /// The HTTP or HTTPS addresses of one registry, separated by commas (<c>schema.registry.url</c>). A request goes to the next address if
    /// one does not respond. Required.
    /// </summary>
    public string Url { get; set; } = "";

    /// <summary>The user name for HTTP Basic authentication, without a colon. Null, the default, sends none.</summary>
    public string? Username { get; set; }

    /// <summary>The password of <see cref="Username"/>.</summary>
    public string? Password { get; set; }

    /// <summary>Returns a bearer token, instead of <see cref="Username"/>. It is called on any thread, for each request.</summary>
    public Func<string>? TokenProvider { get; set; }

    /// <summary>The PEM file of trusted certificate authorities for HTTPS. Null, the default, uses the system's trust store.</summary>
    public string? CaFile { get; set; }

    /// <summary>Customizes the TLS options of each address, for example to add a client certificate.</summary>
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

    /// <summary>Receives warnings, such as an unusable renewal of <see cref="CaFile"/>. It runs on any thread and must not block.</summary>
    public Action<string>? OnWarning { get; set; }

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
        if ((CaFile is not null || ConfigureTls is not null) && !Array.TrueForAll(urls, url => url.Scheme == Uri.UriSchemeHttps))
        {
            throw new ArgumentException($"{nameof(CaFile)} and {nameof(ConfigureTls)} need HTTPS. Use https:// in {nameof(Url)}.");
        }

        return new(urls, new ClientSecurity { CaFile = CaFile, ConfigureTls = ConfigureTls }, CreateAuthorization(), timeout, warning =>
            ClientOptions.Invoke(warn, warning)
        );
    }

    private Func<AuthenticationHeaderValue?> CreateAuthorization()
    {
        if (TokenProvider is { } getToken)
        {
            return Username is null && Password is null
                ? () => new("Bearer", getToken())
                : throw new ArgumentException($"Set either {nameof(TokenProvider)}, or {nameof(Username)} and {nameof(Password)}.");
        }

        if (Username?.Contains(':', StringComparison.Ordinal) ?? Password is not null)
        {
            throw new ArgumentException($"{nameof(Password)} needs a {nameof(Username)}, which must not contain a colon.");
        }

        var credentials = Username is null ? null : Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Username}:{Password}"));
        return () => credentials is null ? null : new("Basic", credentials);
    }
}
