using System.Net;

namespace Barnabas.Protocol.OAuth;

/// <summary>A request for a token with the client credentials grant (RFC 6749, 4.4), as brokers and clients send it. Immutable.</summary>
public sealed class TokenRequest
{
    private const string AssertionType = "urn%3Aietf%3Aparams%3Aoauth%3Aclient-assertion-type%3Ajwt-bearer";

    private TokenRequest(string form, string? credentials) => (Form, Credentials) = (form, credentials);

    /// <summary>The URL-encoded form to post.</summary>
    public string Form { get; }

    /// <summary>The Basic authentication credentials (RFC 7617) as <c>name:password</c>, or null.</summary>
    public string? Credentials { get; }

    /// <summary>Creates a request that authenticates with a client secret.</summary>
    public static TokenRequest WithSecret(string clientId, string clientSecret, string? scope) =>
        // Kafka does not URL-encode the scope here, and some configurations rely on that.
        new($"grant_type=client_credentials{(scope is null ? "" : $"&scope={scope.Replace(' ', '+')}")}", $"{clientId}:{clientSecret}");

    /// <summary>Creates a request that authenticates with a client assertion (RFC 7523). The client ID may be empty.</summary>
    public static TokenRequest WithAssertion(string clientId, string assertion, string? scope) =>
        new(
            $"client_assertion_type={AssertionType}&client_assertion={assertion}&grant_type=client_credentials"
                + (clientId.Length > 0 ? $"&client_id={clientId}" : "")
                + (scope is null ? "" : $"&scope={WebUtility.UrlEncode(scope)}"),
            null
        );

    /// <summary>Returns the token in a token endpoint's response, or null if it has none.</summary>
    public static string? ReadToken(byte[] response) =>
        ((string[])["access_token", "id_token"])
            .Select(name => JsonFields.GetString(response, name)?.Trim())
            .FirstOrDefault(token => !string.IsNullOrEmpty(token));
}
