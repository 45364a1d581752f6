using System.Net;
using System.Net.Sockets;
using Barnabas.Broker.Platform.Sockets;

namespace Barnabas.Broker.LocalCluster;

/// <summary>
/// Ports on which nobody listens. Nodes that are started together have to know each other's before any of them listens. Any thread may ask.
/// </summary>
internal static class FreePorts
{
    // Below the ports that systems give to outgoing connections: who keeps asking for the port of a node that is down could meet itself there.
    private const int First = 10_000, End = 20_000;

    // Others of this process ask at the same time and have not listened yet.
    private static int _next = Random.Shared.Next(End - First);

    /// <summary>The first of so many free ports in a row, of this machine's loopback address too.</summary>
    /// <exception cref="IOException">There are none, or the address cannot be listened on.</exception>
    public static int Find(IPAddress address, int count)
    {
        for (var tried = 0; tried < End - First; tried += count)
        {
            var first = First + (int)((uint)Interlocked.Add(ref _next, count) % (End - First - count));
            if (FindTaken(address, first, count) is null)
            {
                return first;
            }
        }

        throw new IOException($"there are no {count} free ports in a row from {First} to {End}");
    }

    /// <summary>The first port in a row that somebody listens on; null for none.</summary>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public static int? FindTaken(IPAddress address, int first, int count)
    {
        for (var port = first; port < first + count; port++)
        {
            if (IsTaken(address, port) || IsTaken(IPAddress.Loopback, port))
            {
                return port;
            }
        }

        return null;
    }

    private static bool IsTaken(IPAddress address, int port)
    {
        try
        {
            ListenSocket.Open(new IPEndPoint(address, port), 1).Dispose();
            return false;
        }
        catch (IOException fault) when (fault.InnerException is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse })
        {
            return true;
        }
    }
}
