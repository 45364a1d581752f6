using System.Net.Security;
using System.Net.Sockets;
using Barnabas.App.ClientConfig;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Node;
using Barnabas.Broker.Security.Tls;
using Barnabas.Client;
using Barnabas.Protocol.Certificates;
using Barnabas.WebConsole;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.App.Web;

/// <summary>
/// The web console of a node, which acts through one of the node's listeners like any other client. Owned by the main thread.
/// </summary>
internal sealed class NodeConsole(BrokerConfig config, BoundService bound, Uri? url, SessionKey? sessionKey)
{
    private const string UrlKey = "barnabas.console.url",
        SessionKeyLocation = "barnabas.console.session.key.location";

    private static readonly (string Name, SaslMechanism Mechanism)[] PreferredMechanisms =
    [
        ("SCRAM-SHA-512", SaslMechanism.ScramSha512),
        ("SCRAM-SHA-256", SaslMechanism.ScramSha256),
        ("PLAIN", SaslMechanism.Plain),
        ("OAUTHBEARER", SaslMechanism.OAuthBearer),
    ];

    /// <summary>The listening socket, which the caller passes to a server, or disposes.</summary>
    public Socket Socket => bound.Socket;

    /// <summary>Binds the console's port before the node starts. Returns null if the console is off, or its default port is busy.</summary>
    /// <exception cref="StartupException">The settings are invalid, or the configured address cannot be bound.</exception>
    public static NodeConsole? Bind(BrokerConfig config, OperatorLog log)
    {
        var url = Read(UrlKey, ConsoleOptions.ParseUrl);
        var sessionKey = Read(SessionKeyLocation, SessionKey.Read);
        return BoundService.Bind(config, WebService.Console, log) is { } bound ? new(config, bound, url, sessionKey) : null;

        T? Read<T>(string key, Func<string, string, T> parse)
            where T : class
        {
            try
            {
                return config.HasConsole && config.Text(key) is { Length: > 0 } text ? parse(key, text) : null;
            }
            catch (Exception error) when (error is ArgumentException or PlatformNotSupportedException)
            {
                throw new StartupException($"{config.GetOrigin(key)}: {error.Message}", error);
            }
        }
    }

    /// <summary>Returns the options of the console for the node, which has started.</summary>
    public ConsoleOptions CreateOptions(BrokerNode node, OperatorLog log)
    {
        var settings = bound.Settings;
        var clients = config.Listeners.Where(listener => !listener.IsController).ToList();
        var address = node.ClientAddresses[clients.IndexOf(settings.Listener)].ToString();
        var tls = node.FindTls(settings.Listener);
        var enabled = settings.Listener.UsesSasl ? new ListenerKeys(config, settings.Listener.Name).Items("sasl.enabled.mechanisms") : [];
        return new ConsoleOptions
        {
            ConfigureClient = client =>
            {
                client.BootstrapServers = address;
                client.Security.UseTls = tls is not null;
                client.Security.ConfigureTls = options => TrustCluster(options, tls!);
            },
            Commands = new ConsoleCommands(),
            OnError = (page, error) => log.Error(WebService.Console.Name, $"{page} failed", error),
            ConnectionArguments =
            [
                .. address == ClientSettings.DefaultBrokers ? [] : (string[])[ConnectionOptions.BrokerOptions[0], address],
                .. settings.Listener.Protocol == SecurityProtocol.Plaintext
                    ? []
                    : (string[])[ConnectionOptions.FileOption, "client.properties"],
            ],
            Mechanisms =
            [
                .. PreferredMechanisms
                    .Where(each => enabled.Contains(each.Name, StringComparer.OrdinalIgnoreCase))
                    .Select(each => each.Mechanism),
            ],
            GetCertificate = bound.FindCertificate(node),
            Url = url,
            HostNames =
            [
                .. config.Listeners.Prepend(settings.Listener).Select(listener => listener.Advertised.Host),
                .. (config.HasController ? QuorumServers.GetVoters(config) : [])
                    .Where(voter => voter.Id == config.NodeId)
                    .Select(voter => voter.At.Host),
                HostResolver.System.ShortName,
            ],
            SessionKey = sessionKey,
            IsReadOnly = config.Boolean("barnabas.console.read.only"),
        };
    }

    /// <summary>Trusts what the listener trusts, and the issuers of the node's own certificate, which needs no truststore.</summary>
    public static void TrustCluster(SslClientAuthenticationOptions options, ListenerTls tls)
    {
        var (keystore, truststore) = tls.Stores;
        var anchors = new TrustAnchors([.. keystore!.Certificates, .. truststore?.Certificates ?? []]);
        options.CertificateChainPolicy = anchors.CreatePolicy();
        options.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            anchors.Validate(chain, errors) == SslPolicyErrors.None
            || certificate?.GetRawCertData().AsSpan().SequenceEqual(keystore.Certificates[0].RawData) == true;
    }
}
