using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Tests;

/// <summary>A resolver that knows only localhost, so that the host names in tests never reach a DNS server. Stateless.</summary>
internal static class LoopbackResolver
{
    /// <summary>Returns the addresses of localhost, and throws for any other name.</summary>
    public static IPAddress[] Resolve(string host) =>
        host == "localhost" ? Dns.GetHostAddresses(host) : throw new SocketException((int)SocketError.HostNotFound);

    /// <summary>Applies the resolver to every configuration that this process loads.</summary>
    [ModuleInitializer]
    internal static void Install() => HostResolver.System = new HostResolver { Resolve = Resolve, ResolveFullName = host => host };
}
