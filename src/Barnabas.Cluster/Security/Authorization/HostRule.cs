using System.Net;
using System.Globalization;

namespace Barnabas.Cluster.Security.Authorization;

/// <summary>From where a rule holds. Immutable.</summary>
internal sealed class HostRule
{
    private readonly string _text;
    private readonly byte[]? _network;
    private readonly int _bits;

    /// <summary>Reads the host of a rule.</summary>
    /// <param name="text">An address, or a network as <c>10.0.0.0/8</c>.</param>
    /// <param name="hasNetworks">False in clusters that take a network for the text that it is, as Kafka did before metadata.version 32.</param>
    public HostRule(string text, bool hasNetworks)
    {
        _text = text;
        if (hasNetworks && TryReadNetwork(text, out var address, out _bits))
        {
            _network = address;
        }
    }

    /// <summary>True when the caller comes from there.</summary>
    public bool Has(Caller caller)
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

    /// <summary>Reads ADDRESS/BITS; false for anything else.</summary>
    public static bool TryReadNetwork(string text, out byte[] address, out int bits)
    {
        (address, bits) = ([], 0);
        var slash = text.IndexOf('/');
        if (slash < 0 || !IPAddress.TryParse(text.AsSpan(0, slash), out var parsed)
            || !int.TryParse(text.AsSpan(slash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out bits))
        {
            return false;
        }

        address = parsed.GetAddressBytes();
        return bits <= address.Length * 8;
    }
}
