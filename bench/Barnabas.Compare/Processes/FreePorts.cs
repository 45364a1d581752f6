using System.Net;
using System.Net.Sockets;

namespace Barnabas.Compare.Processes;

/// <summary>
/// Finds free loopback ports below Linux's ephemeral range, so that no outgoing connection takes the port of a broker that is restarting.
/// Thread-safe.
/// </summary>
internal static class FreePorts
{
    private const int First = 21_000,
        Count = 11_000;

    private static int _next = Random.Shared.Next(Count);

    public static int Take()
    {
        for (var attempt = 1; ; attempt++)
        {
            var port = First + (Interlocked.Increment(ref _next) % Count);
            try
            {
                using var listener = new TcpListener(IPAddress.Loopback, port);
                listener.Start();
                return port;
            }
            catch (SocketException) when (attempt < Count)
            {
                // Another program has this port.
            }
        }
    }
}
