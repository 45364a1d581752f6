using System.Net;
using System.Net.Sockets;

namespace Barnabas.Shared;

/// <summary>
/// Free loopback ports below the range from which the system takes outgoing ones: a client that keeps connecting to the port of a
/// broker that is down would otherwise meet itself. <c>start --nodes</c> takes its own below them. They are enough for a whole run, in which each
/// is given once: brokers that are down for a while leave theirs free. Any thread may ask.
/// </summary>
public static class Ports
{
    private const int First = 20300;
    private const int Count = 11_700;

    private static int next = Environment.ProcessId;

    /// <summary>One that nobody listens on now, and that no other caller of this process has had lately.</summary>
    public static int Take()
    {
        for (var attempt = 0; attempt < Count; attempt++)
        {
            var port = First + (int)((uint)Interlocked.Increment(ref next) % Count);
            if (IsFree(port))
            {
                return port;
            }
        }

        throw new InvalidOperationException($"no free port from {First} to {First + Count - 1}");
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
