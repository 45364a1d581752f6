using System.Net;
using System.Net.Sockets;

namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// What names of hosts lead to. Immutable, for any thread. Asks the system's resolver and nothing else, and never long: a start does not
/// hang on a name server. Tests put look-ups of their own in its place.
/// </summary>
internal sealed class HostNames
{
    /// <summary>The names as this machine knows them.</summary>
    public static HostNames System { get; } = new();

    /// <summary>The addresses of a name; SocketException when there are none.</summary>
    public Func<string, IPAddress[]> Resolve { get; init; } = Dns.GetHostAddresses;

    /// <summary>The full name of a host; SocketException when nothing knows it.</summary>
    public Func<string, string> Complete { get; init; } = host => Dns.GetHostEntry(host).HostName;

    /// <summary>How long an answer is waited for.</summary>
    public int WaitMsMax { get; init; } = 5000;

    /// <summary>The name of this machine, as short as it was given.</summary>
    public string ShortName { get; init; } = Dns.GetHostName();

    /// <summary>The addresses of a name; none when it leads nowhere, or when no answer comes in time.</summary>
    public IPAddress[] AddressesOf(string host) =>
        IPAddress.TryParse(host, out var literal) ? [literal]
        : host.Equals("localhost", StringComparison.OrdinalIgnoreCase) ? [IPAddress.Loopback]
        : InTime(() => Resolve(host)) ?? [];

    /// <summary>The name by which other machines find this one: the full one where something knows it.</summary>
    public string FullName()
    {
        var name = InTime(() => Complete(ShortName));

        // Some resolvers complete a name to that of the loopback interface, which leads nobody here.
        return name is null or "" || name.StartsWith("localhost", StringComparison.OrdinalIgnoreCase) ? ShortName : name;
    }

    /// <summary>True for an address of this machine.</summary>
    public static bool IsHere(IPAddress address)
    {
        if (IPAddress.IsLoopback(address) || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any))
        {
            return true;
        }

        try
        {
            // Only an address of this machine can be bound; nothing is sent.
            using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private T? InTime<T>(Func<T> ask)
        where T : class
    {
        var answer = Task.Run(() =>
        {
            try
            {
                return ask();
            }
            catch (SocketException)
            {
                return null;
            }
        });
        return answer.Wait(WaitMsMax) ? answer.Result : null;
    }
}
