using Barnabas.Client.Options;

namespace Barnabas.Client;

/// <summary>
/// The settings with which a client requests its tokens from an identity provider, using the OAuth client credentials grant. The client
/// caches a token, and requests the next one when it is needed after 80% of its lifetime. Owned by its options.
/// </summary>
/// <remarks>An empty string counts as null.</remarks>
public sealed class OAuthClientCredentials
{
    /// <summary>
    /// The HTTPS or HTTP address of the provider's token endpoint (<c>sasl.oauthbearer.token.endpoint.url</c>). Null, the default, requests
    /// no tokens.
    /// </summary>
    public string? TokenEndpointUrl
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>The client ID at the provider (<c>sasl.oauthbearer.client.id</c>). Required with <see cref="ClientSecret"/>.</summary>
    public string? ClientId
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>The client secret (<c>sasl.oauthbearer.client.secret</c>). Required unless <see cref="AssertionFile"/> is set.</summary>
    public string? ClientSecret
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>The requested scopes, separated by spaces (<c>sasl.oauthbearer.scope</c>), or null for the provider's default.</summary>
    public string? Scope
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>
    /// A file with a client assertion (RFC 7523), which is sent instead of the secret (<c>sasl.oauthbearer.assertion.file</c>), or null. It
    /// is read for each request.
    /// </summary>
    public string? AssertionFile
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>
    /// The file or directory of the certificate authorities that are trusted for the token endpoint (<c>https.ca.location</c>). Null, the
    /// default, uses the system's trust store.
    /// </summary>
    public string? CaFile
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>The value of <c>https.ca.pem</c>.</summary>
    internal string? CaPem { get; set; }

    /// <summary>Whether the ID and the secret are URL-encoded before Basic authentication encodes them.</summary>
    internal bool EncodesCredentials { get; set; }

    /// <summary>True after <c>sasl.oauthbearer.method=oidc</c>.</summary>
    internal bool NeedsEndpoint { get; set; }

    /// <summary>The options of the OAUTHBEARER entry in <c>sasl.jaas.config</c>. As in Java, the properties above override them.</summary>
    internal IReadOnlyDictionary<string, string> JaasOptions { get; set; } = new Dictionary<string, string>(StringComparer.Ordinal);
}
