using System.Net;
using System.Net.Sockets;
using Barnabas.Broker.Platform.Sockets;

namespace Barnabas.Broker.LocalCluster;

/// <summary>
/// Finds free ports. The nodes of a local cluster must know each other's ports before any of them listens. Any thread may call it.
/// </summary>
internal static class FreePorts
{
    // The range is below the ephemeral ports. Otherwise, a client that retries the port of a stopped node could connect to itself.
    private const int First = 10_000,
        End = 20_000;

    // Concurrent callers in this process get different ports, although none of them is listening yet.
    private static readonly Lock NextLock = new();
    private static int _next = Random.Shared.Next(First, End);

    /// <summary>Returns the first of <paramref name="count"/> consecutive ports that are free on the address and on loopback.</summary>
    /// <exception cref="IOException">No such range of ports is free, or the address cannot be bound.</exception>
    public static int Find(IPAddress address, int count)
    {
        for (var tried = 0; tried < End - First; tried += count)
        {
            var first = TakeRange(count);
            if (FindTaken(address, first, count) is null)
            {
                return first;
            }
        }

        throw new IOException($"there are no {count} consecutive free ports from {First} to {End}");
    }

    /// <summary>Returns the first port of a range that is in use, or null.</summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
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

    private static int TakeRange(int count)
    {
        lock (NextLock)
        {
            var first = _next + count > End ? First : _next;
            _next = first + count;
            return first;
        }
    }

    private static bool IsTaken(IPAddress address, int port)
    {
        try
        {
            ListenSocket.Close(ListenSocket.Open(new IPEndPoint(address, port), 1));
            return false;
        }
        catch (IOException exception)
            when (exception.InnerException is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse })
        {
            return true;
        }
    }
}
