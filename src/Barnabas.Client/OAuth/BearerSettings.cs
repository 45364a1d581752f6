using Barnabas.Client.Connections;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Client.OAuth;

/// <summary>Validates the OAUTHBEARER settings of a client, and creates its mechanism. Stateless.</summary>
internal static class BearerSettings
{
    /// <summary>The prefix of a SASL extension in a JAAS entry or in <c>sasl.oauthbearer.config</c>.</summary>
    public const string ExtensionPrefix = "extension_";

    private const string EndpointName = "OAuth.TokenEndpointUrl (sasl.oauthbearer.token.endpoint.url)";

    /// <exception cref="ArgumentException">The settings are incomplete or invalid.</exception>
    public static BearerMechanism CreateMechanism(ClientSecurity security, int timeoutMs, Action<string>? warn)
    {
        var extensions = GetExtensions(security);
        if (security.OAuth.TokenEndpointUrl is null)
        {
            return security.TokenProvider is { } provider
                ? new(provider, extensions)
                : throw new ArgumentException(
                    security.OAuth.NeedsEndpoint
                        ? $"sasl.oauthbearer.method=oidc needs {EndpointName}"
                        : $"{nameof(SaslMechanism.OAuthBearer)} needs {nameof(security.TokenProvider)}, or {EndpointName}"
                );
        }

        if (security.TokenProvider is not null)
        {
            throw new ArgumentException($"{nameof(security.TokenProvider)} and {EndpointName} are both set; remove one of them");
        }

        var tokens = new TokenCache(new TokenEndpoint(security.OAuth, timeoutMs, warn).RequestAsync, ClientPlatform.Current.Time, warn);
        return new(tokens.Get, extensions, tokens.Reject);
    }

    /// <summary>Reports OAuth settings of a client that does not use OAUTHBEARER.</summary>
    /// <exception cref="ArgumentException">The client would connect without any authentication.</exception>
    public static void CheckUnused(ClientSecurity security, Action<string>? warn)
    {
        var unused =
            security.OAuth.TokenEndpointUrl is not null ? EndpointName
            : security.SaslExtensions.Count > 0 ? $"{nameof(security.SaslExtensions)} (sasl.oauthbearer.extensions)"
            : null;
        if (unused is null || security.Sasl == SaslMechanism.OAuthBearer || security is { Sasl: SaslMechanism.None, NeedsSasl: false })
        {
            return;
        }

        var message = $"{unused} needs Sasl = {nameof(SaslMechanism.OAuthBearer)} (sasl.mechanism=OAUTHBEARER)";
        if (security.Sasl == SaslMechanism.None)
        {
            throw new ArgumentException(message);
        }

        warn?.Invoke($"{message}, and is not used with {security.Sasl}");
    }

    private static Dictionary<string, string> GetExtensions(ClientSecurity security)
    {
        var extensions = security
            .OAuth.JaasOptions.Where(option => option.Key.StartsWith(ExtensionPrefix, StringComparison.Ordinal))
            .ToDictionary(option => option.Key[ExtensionPrefix.Length..], option => option.Value, StringComparer.Ordinal);
        foreach (var (name, value) in security.SaslExtensions)
        {
            extensions[name] = value;
        }

        // The grammar is that of RFC 7628, 3.1. A control character could end the extension and start another field.
        foreach (var (name, value) in extensions)
        {
            if (name is "" or "auth" || !name.All(char.IsAsciiLetter))
            {
                throw new ArgumentException($"the name of the SASL extension '{name}' is invalid; use only ASCII letters, and not 'auth'");
            }

            if (string.IsNullOrEmpty(value) || !value.All(c => c is (>= ' ' and <= '~') or '\t' or '\r' or '\n'))
            {
                throw new ArgumentException($"the value of the SASL extension {name} is invalid; use printable ASCII characters");
            }
        }

        return extensions;
    }
}
