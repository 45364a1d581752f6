using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Resolves host names through the system resolver, with a timeout so that a slow DNS server cannot hang startup. Tests replace the
/// lookups. Immutable and thread-safe.
/// </summary>
internal sealed class HostResolver
{
    /// <summary>The instance that uses the system resolver. A test process replaces it before its first test.</summary>
    public static HostResolver System { get; set; } = new();

    /// <summary>Resolves a name to its addresses. Throws SocketException if there are none.</summary>
    public Func<string, IPAddress[]> Resolve { get; init; } = Dns.GetHostAddresses;

    /// <summary>Resolves a host's fully qualified name. Throws SocketException if the host is unknown.</summary>
    public Func<string, string> ResolveFullName { get; init; } = host => Dns.GetHostEntry(host).HostName;

    /// <summary>The timeout of a lookup.</summary>
    public int TimeoutMs { get; init; } = 5000;

    /// <summary>The local host name, which may be unqualified.</summary>
    public string ShortName { get; init; } = Dns.GetHostName();

    /// <summary>Returns the addresses of a host, or an empty array if the lookup fails or times out.</summary>
    public IPAddress[] GetAddresses(string host) =>
        IPAddress.TryParse(host, out var literal) ? [literal]
        : host.Equals("localhost", StringComparison.OrdinalIgnoreCase) ? [IPAddress.Loopback]
        : RunWithTimeout(() => Resolve(host)) ?? [];

    /// <summary>Returns the fully qualified name of the local host, or its short name if that is unknown.</summary>
    public string GetFullName()
    {
        var name = RunWithTimeout(() => ResolveFullName(ShortName));

        // Some resolvers return a localhost name, which other hosts cannot use.
        return name is null or "" || name.StartsWith("localhost", StringComparison.OrdinalIgnoreCase) ? ShortName : name;
    }

    /// <summary>Returns whether an address belongs to the local host.</summary>
    public static bool IsLocal(IPAddress address)
    {
        if (IPAddress.IsLoopback(address) || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any))
        {
            return true;
        }

        try
        {
            // Binding the address would prove nothing: with ip_nonlocal_bind, it succeeds for every address.
            return NetworkInterface
                .GetAllNetworkInterfaces()
                .SelectMany(each => each.GetIPProperties().UnicastAddresses)
                .Any(own => own.Address.GetAddressBytes().AsSpan().SequenceEqual(address.GetAddressBytes()));
        }
        catch (NetworkInformationException)
        {
            return false;
        }
    }

    private T? RunWithTimeout<T>(Func<T> lookup)
        where T : class
    {
        var task = Task.Run(() =>
        {
            try
            {
                return lookup();
            }
            catch (SocketException)
            {
                return null;
            }
        });
        return task.Wait(TimeoutMs) ? task.Result : null;
    }
}
