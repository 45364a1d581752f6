using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Barnabas.Broker.Config;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Node;
using Barnabas.Registry.Access;
using Barnabas.Registry.Http;
using Barnabas.WebHosting;

namespace Barnabas.Registry;

/// <summary>Starts the schema registry of a broker. Stateless.</summary>
internal static class RegistryServer
{
    /// <summary>Takes ownership of a socket that already listens. Callers authenticate as they would on the listener.</summary>
    public static LazyWebServer Start(
        Socket socket,
        NodeCore node,
        ListenerConfig listener,
        Func<SslStreamCertificateContext>? getCertificate,
        OperatorLog log
    )
    {
        var name = WebService.Registry.Name;
        var limits = new RegistryLimits(node.Broker!.Schemas.MemoryBytes);
        var endPoint = (IPEndPoint)socket.LocalEndPoint!;
        var isLoopback = IPAddress.IsLoopback(endPoint.Address);
        node.Broker.Schemas.RegistryPort = endPoint.Port;
        return new(
            socket,
            new(name, CreateApplication, error => log.Error(name, "the web server failed", error))
            {
                MaxConnections = limits.MaxConnections,
                MaxHeadBytes = 16 << 10,
                MaxBodyBytes = limits.MaxBodyBytes,
                GetCertificate = getCertificate,
                HostName = listener.Advertised.Host,
            }
        );

        IWebApplication CreateApplication() =>
            new RegistryApplication(
                new SchemaStore(
                    node.Broker!.Schemas,
                    node.Metadata.ClusterId,
                    limits,
                    TimeSpan.FromMilliseconds(node.Metadata.Config.Int("barnabas.registry.timeout.ms"))
                ),
                new HttpAuthenticator(node, listener),
                isLoopback ? [listener.Advertised.Host] : null,
                limits,
                node.ContainedFailures
            );
    }
}
