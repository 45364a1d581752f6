using System.Net;
using System.Net.Security;
using Barnabas.Client.Connections;
using Barnabas.Client.Options;
using Barnabas.Protocol.OAuth;

namespace Barnabas.Client.OAuth;

/// <summary>Requests tokens with a validated copy of <see cref="OAuthClientCredentials"/>. Thread-safe.</summary>
internal sealed class TokenEndpoint
{
    /// <summary>The TLS options of a JAAS entry that this client honors, or that cannot weaken the connection.</summary>
    private static readonly string[] JaasTlsOptions =
    [
        "ssl.truststore.location",
        "ssl.truststore.password",
        "ssl.truststore.certificates",
        "ssl.truststore.type",
    ];

    private readonly Uri _url;
    private readonly Func<TokenRequest> _createRequest;
    private readonly Func<string, SslClientAuthenticationOptions> _getTls;
    private readonly int _timeoutMs;

    /// <exception cref="ArgumentException">The settings are incomplete or invalid.</exception>
    /// <exception cref="IOException">The CA file cannot be read.</exception>
    public TokenEndpoint(OAuthClientCredentials settings, int timeoutMs, Action<string>? warn)
    {
        _url = ParseUrl(settings.TokenEndpointUrl);
        _createRequest = PrepareRequest(settings);
        _timeoutMs = timeoutMs;
        var tls = GetTlsSettings(settings);
        if (_url.Scheme == Uri.UriSchemeHttp && (tls.CaFile is not null || !_url.IsLoopback || !string.IsNullOrEmpty(tls.Tls.CaPem)))
        {
            warn?.Invoke($"the token endpoint {_url} does not use TLS, so credentials and tokens are sent unencrypted; use https://");
        }

        _getTls = _url.Scheme == Uri.UriSchemeHttps ? TlsSettings.From(tls, warn) : _ => new();
    }

    /// <exception cref="TokenRequestException">The provider is unavailable, or has rejected the request.</exception>
    public async Task<IssuedToken> RequestAsync()
    {
        var request = _createRequest();

        // A redirect would send the credentials to a server that the user did not choose.
        using var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = !_url.IsLoopback,
            SslOptions = _getTls(_url.IdnHost),
        };
        var response = await ProviderExchange.SendAsync(handler, _url, request.Form, request.Credentials, _timeoutMs).ConfigureAwait(false);
        if (response.Body is null)
        {
            var advice = response.IsTransient ? "" : "; check the token endpoint's URL and CA, and the client's credentials and scope";
            throw new TokenRequestException(response.Error + advice, response.IsTransient);
        }

        return IssuedToken.Read(response.Body, ClientPlatform.Current.Time.GetUtcNow())
            ?? throw new TokenRequestException($"the response of {_url} contains no valid token; check the URL", isTransient: false);
    }

    // The error does not quote the URL, which may contain a password.
    private static Uri ParseUrl(string? text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "https" or "http", UserInfo: "" }
            ? url
            : throw new ArgumentException(
                $"OAuth.{nameof(OAuthClientCredentials.TokenEndpointUrl)} (token.endpoint.url) is invalid; "
                    + "specify a URL without credentials, such as https://HOST/token"
            );

    private static Func<TokenRequest> PrepareRequest(OAuthClientCredentials settings)
    {
        var id = settings.ClientId ?? GetOption(settings, "clientId");
        var secret = settings.ClientSecret ?? GetOption(settings, "clientSecret");
        var scope = settings.Scope ?? GetOption(settings, "scope");
        if (settings.AssertionFile is { } file)
        {
            var path = Path.GetFullPath(file);
            return () => TokenRequest.WithAssertion(id ?? "", ReadAssertion(path), scope);
        }

        if (id is null || secret is null)
        {
            throw new ArgumentException(
                "the token endpoint needs client credentials; set "
                    + (id is null ? "OAuth.ClientId (client.id)" : "OAuth.ClientSecret (client.secret)")
                    + ", whose key begins with sasl.oauthbearer. for brokers and with bearer.auth. for a schema registry"
            );
        }

        var request = settings.EncodesCredentials
            ? TokenRequest.WithSecret(WebUtility.UrlEncode(id), WebUtility.UrlEncode(secret), scope)
            : TokenRequest.WithSecret(id, secret, scope);
        return () => request;
    }

    private static string ReadAssertion(string path)
    {
        try
        {
            return File.ReadAllText(path).Trim();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new TokenRequestException($"cannot read the client assertion: {error.Message}", isTransient: false);
        }
    }

    private static ClientSecurity GetTlsSettings(OAuthClientCredentials settings)
    {
        if (settings.JaasOptions.Keys.Except(JaasTlsOptions).FirstOrDefault(IsTlsOption) is { } unsupported)
        {
            throw new ArgumentException(
                $"sasl.jaas.config: the option {unsupported} is not supported for the token endpoint; "
                    + $"remove it, or request the tokens in {nameof(ClientSecurity.TokenProvider)}"
            );
        }

        if (settings is { CaFile: not null, CaPem: not null })
        {
            throw new ArgumentException("https.ca.location and https.ca.pem are both set; remove one of them");
        }

        return settings is { CaFile: null, CaPem: null }
            ? new()
            {
                CaFile = GetOption(settings, "ssl.truststore.location"),
                TruststorePassword = GetOption(settings, "ssl.truststore.password"),
                Tls = { CaPem = GetOption(settings, "ssl.truststore.certificates") },
            }
            : new() { CaFile = settings.CaFile, Tls = { CaPem = settings.CaPem } };

        static bool IsTlsOption(string option) => option.StartsWith("ssl.", StringComparison.Ordinal);
    }

    private static string? GetOption(OAuthClientCredentials settings, string name) =>
        ClientSetting.NullIfEmpty(settings.JaasOptions.GetValueOrDefault(name)?.Trim());
}
