using System.Globalization;
using System.Net;

namespace Barnabas.Cluster.Security;

/// <summary>The principal and address of a request, which ACLs are matched against. Immutable.</summary>
public sealed class Caller(Principal principal, IPAddress address)
{
    public Principal Principal => principal;

    /// <summary>The client ID, for quotas. Set only for requests to the controller.</summary>
    public string ClientId { get; private init; } = "";

    /// <summary>The principal as it appears in ACLs and super.users.</summary>
    public string Name { get; } = principal.ToString();

    /// <summary>The client's address. An IPv4-mapped IPv6 address is converted to IPv4.</summary>
    public IPAddress Address { get; } = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>The address as it appears in ACLs; see <see cref="FormatAddress"/>.</summary>
    public string Host { get; } = FormatAddress(address);

    /// <summary>Returns a copy with the given client ID.</summary>
    public Caller WithClientId(string clientId) => new(principal, address) { ClientId = clientId };

    /// <summary>Formats an address as Kafka does for comparison. IPv6 has all eight groups, without leading zeros.</summary>
    public static string FormatAddress(IPAddress address)
    {
        if (address.IsIPv4MappedToIPv6 || address.AddressFamily != System.Net.Sockets.AddressFamily.InterNetworkV6)
        {
            return (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();
        }

        var bytes = address.GetAddressBytes();
        return string.Join(
            ':',
            Enumerable.Range(0, 8).Select(i => ((bytes[2 * i] << 8) | bytes[(2 * i) + 1]).ToString("x", CultureInfo.InvariantCulture))
        );
    }
}
