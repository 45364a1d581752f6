using System.Globalization;
using System.Net;

namespace Barnabas.Cluster.Security.Authorization;

/// <summary>Matches the host of an ACL. Immutable.</summary>
internal sealed class AclHost
{
    private readonly string _text;
    private readonly byte[]? _network;
    private readonly int _bits;

    /// <summary>Parses an ACL host.</summary>
    /// <param name="text">An IP address, or a CIDR range such as <c>10.0.0.0/8</c>.</param>
    /// <param name="hasNetworks">False to compare a CIDR range as plain text, as Kafka does before metadata.version 32.</param>
    public AclHost(string text, bool hasNetworks)
    {
        _text = text;
        if (hasNetworks && TryReadNetwork(text, out var address, out _bits))
        {
            _network = address;
        }
    }

    /// <summary>Whether the caller's address matches.</summary>
    public bool Matches(Caller caller)
    {
        if (_network is null)
        {
            return _text == caller.Host;
        }

        var bytes = caller.Address.GetAddressBytes();
        if (bytes.Length != _network.Length)
        {
            return false;
        }

        for (var bit = 0; bit < _bits; bit += 8)
        {
            var mask = _bits - bit >= 8 ? 0xff : 0xff << (8 - (_bits - bit)) & 0xff;
            if (((bytes[bit / 8] ^ _network[bit / 8]) & mask) != 0)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Parses ADDRESS/BITS. Returns false for any other text.</summary>
    public static bool TryReadNetwork(string text, out byte[] address, out int bits)
    {
        address = [];
        bits = 0;
        var slash = text.IndexOf('/');
        if (
            slash < 0
            || !IPAddress.TryParse(text.AsSpan(0, slash), out var parsed)
            || !int.TryParse(text.AsSpan(slash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out bits)
        )
        {
            return false;
        }

        address = parsed.GetAddressBytes();
        return bits <= address.Length * 8;
    }
}
