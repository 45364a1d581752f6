using System.Globalization;
using System.Net;

namespace Barnabas.Cluster.Security;

/// <summary>Who asks, and from where: what rules are judged by. Immutable.</summary>
/// <param name="principal">Who it is.</param>
/// <param name="address">Where the connection comes from.</param>
public sealed class Caller(Principal principal, IPAddress address)
{
    /// <summary>Who it is.</summary>
    public Principal Principal => principal;

    /// <summary>What his program calls itself, for quotas; known of requests that go to the controller.</summary>
    public string ClientId { get; private init; } = "";

    /// <summary>As rules and super.users name him.</summary>
    public string Name { get; } = principal.ToString();

    /// <summary>Where the connection comes from; an IPv4 address is one, however it came.</summary>
    public IPAddress Address { get; } = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>The address as rules have it: <see cref="TextOf"/>.</summary>
    public string Host { get; } = TextOf(address);

    /// <summary>The same, with what his program calls itself.</summary>
    public Caller With(string clientId) => new(principal, address) { ClientId = clientId };

    /// <summary>An address as Kafka writes and compares it: of IPv6 all eight numbers, without leading zeros.</summary>
    public static string TextOf(IPAddress address)
    {
        if (address.IsIPv4MappedToIPv6 || address.AddressFamily != System.Net.Sockets.AddressFamily.InterNetworkV6)
        {
            return (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();
        }

        var bytes = address.GetAddressBytes();
        return string.Join(':', Enumerable.Range(0, 8).Select(i => ((bytes[2 * i] << 8) | bytes[(2 * i) + 1]).ToString("x", CultureInfo.InvariantCulture)));
    }
}
