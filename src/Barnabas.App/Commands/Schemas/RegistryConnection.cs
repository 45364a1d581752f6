using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Barnabas.App.ClientConfig;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Client.Schemas;
using Barnabas.Protocol.Sasl;

namespace Barnabas.App.Commands.Schemas;

/// <summary>Selects a registry and its credentials. Stateless.</summary>
internal static class RegistryConnection
{
    public const string UrlOption = "--registry",
        Variable = "BARNABAS_REGISTRY",
        DefaultUrl = "http://127.0.0.1:8081";

    public static ClientSettings ReadSettings(string? file, string? brokers = null) => new(brokers, file, [], ClientKinds.AdminOnly);

    public static (string Urls, string Origin) Choose(string? option, ClientSettings settings, string? variable) =>
        (option, settings.Find(ClientSettings.RegistryUrlKey), variable) switch
        {
            ({ } urls, _, _) => (urls, UrlOption),
            (_, { } urls, _) => (urls, ClientSettings.RegistryUrlKey),
            (_, _, { Length: > 0 } urls) => (urls, Variable),
            _ when BrokerAddress.TryParseList(settings.Brokers, out var brokers, out _) && brokers.All(IsLocal) => (
                DefaultUrl,
                ClientSettings.DefaultOrigin
            ),
            _ => throw new ArgumentException(
                $"{settings.Origin} names the cluster {settings.Brokers}, but no registry; "
                    + $"set {ClientSettings.RegistryUrlKey}, or pass {UrlOption}"
            ),
        };

    public static RegistryClient Open(string text, string origin, ClientSettings settings) => new(CreateTransport(text, origin, settings));

    public static RegistryTransport CreateTransport(string text, string origin, ClientSettings settings)
    {
        var (urls, options) = (RegistryTransport.ParseUrls(text, origin), settings.Configure(new AdminOptions()));
        var authorize = ChooseCredentials(settings.Find(ClientSettings.RegistryUserKey), options.Security, urls);
        return new(urls, options.Security, authorize, options.RequestTimeout, warning => ErrorOutput.Report(warning));
    }

    /// <summary>Returns the header with a client's SASL credentials, or null if it has none.</summary>
    public static AuthenticationHeaderValue? Authorize(ClientSecurity security) => Authorize(security, security.ToSasl());

    public static Func<AuthenticationHeaderValue?> ChooseCredentials(string? userInfo, ClientSecurity security, Uri[] urls)
    {
        if (userInfo is not null)
        {
            return userInfo.Contains(':', StringComparison.Ordinal)
                ? () => CreateBasic(userInfo)
                : throw new ArgumentException($"{ClientSettings.RegistryUserKey}: expected USER:PASSWORD");
        }

        if (security.ToSasl() is not { } mechanism)
        {
            return () => null;
        }

        if (Array.Find(urls, url => url.Scheme == Uri.UriSchemeHttp && !url.IsLoopback) is { } exposed)
        {
            ErrorOutput.Report($"the SASL credentials are not sent to {exposed}; use HTTPS, or set {ClientSettings.RegistryUserKey}");
            return () => null;
        }

        return () => Authorize(security, mechanism);
    }

    private static AuthenticationHeaderValue? Authorize(ClientSecurity security, ISaslMechanism? mechanism) =>
        mechanism switch
        {
            null => null,
            BearerMechanism bearer => CreateBearer(bearer.TokenProvider().Trim()),
            _ => CreateBasic($"{security.Username}:{security.Password}"),
        };

    private static bool IsLocal(BrokerAddress broker) =>
        broker.Host == "localhost" || (IPAddress.TryParse(broker.Host, out var address) && IPAddress.IsLoopback(address));

    private static AuthenticationHeaderValue CreateBearer(string token) =>
        token.Any(char.IsControl) ? throw new ArgumentException("the OAuth token must be one line of text") : new("Bearer", token);

    private static AuthenticationHeaderValue CreateBasic(string userInfo) =>
        new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(userInfo)));
}
