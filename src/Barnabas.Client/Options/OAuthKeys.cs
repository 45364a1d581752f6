using Barnabas.Client.OAuth;

namespace Barnabas.Client.Options;

/// <summary>The keys with which the Java client and librdkafka obtain OAUTHBEARER tokens. Stateless.</summary>
internal static class OAuthKeys
{
    private const string Prefix = "sasl.oauthbearer.",
        UseProvider = "return the token from Security.TokenProvider";

    public static ClientKeyTable AddTo(ClientKeyTable table) =>
        table
            .AddSecurity($"{Prefix}token.endpoint.url", SetEndpoint)
            .AddSecurity($"{Prefix}method", (security, value) =>
                security.OAuth.NeedsEndpoint = value.OneOf(("default", false), ("oidc", true))
            )
            .AddSecurity($"{Prefix}client.id {Prefix}client.credentials.client.id", (security, value) =>
                security.OAuth.ClientId = value.Text
            )
            .AddSecurity($"{Prefix}client.secret {Prefix}client.credentials.client.secret", (security, value) =>
                security.OAuth.ClientSecret = value.Text
            )
            .AddSecurity($"{Prefix}scope", (security, value) => security.OAuth.Scope = value.Text)
            .AddSecurity($"{Prefix}assertion.file", (security, value) => security.OAuth.AssertionFile = value.Text)
            .AddSecurity($"{Prefix}header.urlencode", (security, value) =>
                security.OAuth.EncodesCredentials = !value.IsOneOf() && value.Bool()
            )
            .AddSecurity($"{Prefix}extensions", SetExtensions)
            .AddSecurity($"{Prefix}config", SetConfig)
            .AddSecurity("https.ca.location", (security, value) => security.OAuth.CaFile = value.CaLocation())
            .AddSecurity("https.ca.pem", (security, value) => security.OAuth.CaPem = ClientSetting.NullIfEmpty(value.Text))
            .RejectWithSasl($"{Prefix}grant.type", $"only client_credentials is supported; {UseProvider}", "client_credentials")
            .RejectWithSasl($"{Prefix}metadata.authentication.type", $"this client uses no cloud identity; {UseProvider}", "none")
            .RejectWithSasl(
                string.Join(
                    ' ',
                    (
                        "algorithm private.key.file private.key.passphrase private.key.pem claim.aud claim.exp.seconds claim.iss "
                        + "claim.jti.include claim.nbf.seconds claim.sub jwt.template.file template.file"
                    )
                        .Split(' ')
                        .Select(name => $"{Prefix}assertion.{name}")
                ),
                $"this client cannot sign assertions; set {Prefix}assertion.file, or {UseProvider}",
                "false"
            )
            // Without another source of tokens, the client fails, and librdkafka also prefers another source.
            .IgnoreWithAdvice("enable.sasl.oauthbearer.unsecure.jwt", $"in this client: {UseProvider}", "false");

    /// <summary>A file is read for each authentication, because another process renews its token.</summary>
    private static void SetEndpoint(ClientSecurity security, ClientSetting value)
    {
        if (value.Text.Length == 0)
        {
            security.OAuth.TokenEndpointUrl = null;
        }
        else if (Uri.TryCreate(value.Text, UriKind.Absolute, out var url) && url.IsFile)
        {
            (security.TokenProvider, security.OAuth.TokenEndpointUrl) = (() => File.ReadAllText(url.LocalPath).Trim(), null);
        }
        else
        {
            (security.TokenProvider, security.OAuth.TokenEndpointUrl) = url is { Scheme: "https" or "http", UserInfo: "" }
                ? ((Func<string>?)null, value.Text)
                : throw new ArgumentException($"{value.Key}: specify https://… without credentials, or a token file as file:///…");
        }
    }

    private static void SetExtensions(ClientSecurity security, ClientSetting value)
    {
        if (value.Text.Length == 0)
        {
            security.SaslExtensions.Clear();
        }

        foreach (var item in value.List())
        {
            var (name, text) = item.Split('=', 2) is [var left, var right]
                ? (left, right)
                : throw new ArgumentException($"{value.Key}: an item has no '='; write name=value, and separate the items with commas");
            security.SaslExtensions[name] = text;
        }
    }

    /// <summary>Every item other than an extension configures a token handler of librdkafka, and may be a secret.</summary>
    private static void SetConfig(ClientSecurity security, ClientSetting value)
    {
        security.SaslErrors[value.Key] = null;
        foreach (var item in value.Text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (item.Split('=', 2) is [var name, var text] && name.StartsWith(BearerSettings.ExtensionPrefix, StringComparison.Ordinal))
            {
                security.SaslExtensions[name[BearerSettings.ExtensionPrefix.Length..]] = text;
            }
            else
            {
                security.SaslErrors[value.Key] = $"{value.Key}: only items such as extension_NAME=value are supported; {UseProvider}";
            }
        }
    }
}
