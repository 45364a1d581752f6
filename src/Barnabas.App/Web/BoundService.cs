using System.Net.Security;
using System.Net.Sockets;
using Barnabas.Broker;
using Barnabas.Broker.Config;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Node;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Client.Options;

namespace Barnabas.App.Web;

/// <summary>The port of a node's web service, which is bound before the node starts. Immutable.</summary>
/// <param name="Settings">The settings.</param>
/// <param name="Socket">The listening socket, which the caller passes to a server, or disposes.</param>
internal sealed record BoundService(WebServiceConfig Settings, Socket Socket)
{
    public const int Backlog = 128;

    /// <summary>Returns null if the service is off, or its default port is busy.</summary>
    /// <exception cref="StartupException">The settings are invalid, or the configured address cannot be bound.</exception>
    public static BoundService? Bind(BrokerConfig config, WebService service, OperatorLog log)
    {
        if (WebServiceConfig.Read(service, config) is not { } settings)
        {
            return null;
        }

        try
        {
            return new(settings, ListenSocket.Open(settings.EndPoint, Backlog));
        }
        catch (IOException error)
        {
            var problem = $"{error.Message}; choose another address with {service.ListenKey}";
            log.Warn(
                service.Name,
                settings.IsDefault ? $"the {service.Title} is off: {problem}" : throw new StartupException(problem, error)
            );
            return null;
        }
    }

    /// <summary>Returns a function for the listener's current certificate, or null without TLS.</summary>
    public Func<SslStreamCertificateContext>? FindCertificate(BrokerNode node) =>
        Settings.UsesTls ? TlsSettings.Follow(() => node.FindTls(Settings.Listener)!.Stores.Keystore!) : null;
}
