using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Barnabas.Client.Connections;

/// <summary>The address of a broker. The host name is resolved for each connection, because DNS records change.</summary>
internal readonly record struct BrokerAddress(string Host, int Port)
{
    private const int DefaultPort = 9092;

    /// <summary>
    /// Parses <c>host:port</c>, <c>[::1]:9092</c> or <c>host</c> (port 9092), with an optional prefix such as <c>SASL_SSL://</c>.
    /// </summary>
    public static bool TryParse(string text, out BrokerAddress address)
    {
        address = default;
        var scheme = text.IndexOf("://", StringComparison.Ordinal);
        text = (scheme < 0 ? text : text[(scheme + 3)..]).Trim();
        var colon = text.LastIndexOf(':');
        var hasPort = colon >= 0 && !text.EndsWith(']') && (text.StartsWith('[') || text.IndexOf(':', StringComparison.Ordinal) == colon);
        var port = DefaultPort;
        if (
            hasPort
            && (!int.TryParse(text[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out port) || port is < 1 or > 65535)
        )
        {
            return false;
        }

        var host = (hasPort ? text[..colon] : text).Trim('[', ']');
        address = new BrokerAddress(host, port);
        return host.Length > 0 && !host.Contains(' ', StringComparison.Ordinal);
    }

    /// <summary>
    /// Parses a comma-separated list of addresses. On failure, <paramref name="invalid"/> is the invalid element, or the whole text if the
    /// list is empty.
    /// </summary>
    public static bool TryParseList(string text, out BrokerAddress[] addresses, [NotNullWhen(false)] out string? invalid)
    {
        var parts = text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        addresses = new BrokerAddress[parts.Length];
        for (var i = 0; i < parts.Length; i++)
        {
            if (!TryParse(parts[i], out addresses[i]))
            {
                invalid = parts[i];
                return false;
            }
        }

        invalid = parts.Length == 0 ? text : null;
        return invalid is null;
    }

    /// <inheritdoc/>
    public override string ToString() => Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{Port}" : $"{Host}:{Port}";
}
