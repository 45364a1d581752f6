using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Loops;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>Resolves host names for both transports. The system resolver blocks, so it runs on the thread pool. Stateless.</summary>
internal static class HostLookup
{
    public static void Resolve(Func<string, IPAddress[]> resolver, string host, Loop loop, Action<IReadOnlyList<IPAddress>> done)
    {
        if (IPAddress.TryParse(host, out var address))
        {
            loop.Post(new ActionTask(() => done([address])));
            return;
        }

        ThreadPool.QueueUserWorkItem(_ =>
        {
            var addresses = LookUp(resolver, host);
            loop.Post(new ActionTask(() => done(addresses)));
        });
    }

    private static IPAddress[] LookUp(Func<string, IPAddress[]> resolver, string host)
    {
        try
        {
            return resolver(host);
        }
        catch (Exception unknown) when (unknown is SocketException or ArgumentException)
        {
            return [];
        }
    }
}
