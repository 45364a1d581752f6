using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;

namespace Barnabas.Broker.Config;

/// <summary>A host as configured, without IPv6 brackets, and a port. The host is empty if it was omitted.</summary>
public sealed record HostAndPort(string Host, int Port)
{
    /// <summary>Parses <c>host:port</c>, <c>[::1]:port</c> or <c>:port</c>, with a port from 0 to 65535.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out HostAndPort? parsed)
    {
        parsed = null;
        var colon = text.LastIndexOf(':');
        if (colon < 0 || !ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port))
        {
            return false;
        }

        var host = text[..colon].Trim();
        var isBracketed = host.StartsWith('[') && host.EndsWith(']');
        if (host.Contains(':') && !isBracketed)
        {
            return false;
        }

        parsed = new HostAndPort(isBracketed ? host[1..^1] : host, port);
        return true;
    }

    /// <inheritdoc/>
    public override string ToString() => Host.Contains(':') ? $"[{Host}]:{Port}" : $"{Host}:{Port}";
}

/// <summary>The security protocol of a listener, numbered as in Kafka.</summary>
public enum SecurityProtocol : short
{
    /// <summary>The protocol name is not recognized.</summary>
    Unknown = -1,
    Plaintext = 0,
    Ssl = 1,
    SaslPlaintext = 2,
    SaslSsl = 3,
}

/// <summary>The listener that this node connects to on other nodes.</summary>
/// <param name="Name">The listener name, in upper case.</param>
/// <param name="Protocol">The security protocol.</param>
public sealed record PeerListener(string Name, SecurityProtocol Protocol)
{
    /// <inheritdoc cref="ListenerConfig.UsesTls"/>
    public bool UsesTls => Protocol is SecurityProtocol.Ssl or SecurityProtocol.SaslSsl;

    /// <inheritdoc cref="ListenerConfig.UsesSasl"/>
    public bool UsesSasl => Protocol is SecurityProtocol.SaslPlaintext or SecurityProtocol.SaslSsl;
}

/// <summary>The configuration of a listener.</summary>
/// <param name="Name">The listener name, in upper case.</param>
/// <param name="Protocol">The security protocol.</param>
/// <param name="Bind">The endpoint to bind; port 0 selects a free port.</param>
/// <param name="Advertised">The advertised address; port 0 stands for the bound port.</param>
/// <param name="IsController">Whether this is a controller listener.</param>
/// <param name="IsRestrictedToLoopback">Whether an empty host was restricted to loopback, which is reported to the operator.</param>
public sealed record ListenerConfig(
    string Name,
    SecurityProtocol Protocol,
    IPEndPoint Bind,
    HostAndPort Advertised,
    bool IsController,
    bool IsRestrictedToLoopback
)
{
    /// <summary>Whether connections use TLS.</summary>
    public bool UsesTls => Protocol is SecurityProtocol.Ssl or SecurityProtocol.SaslSsl;

    /// <summary>Whether clients authenticate with SASL.</summary>
    public bool UsesSasl => Protocol is SecurityProtocol.SaslPlaintext or SecurityProtocol.SaslSsl;

    /// <summary>Whether the port was not configured explicitly, so that another port may be used if it is taken.</summary>
    public bool CanUseAnyPort { get; init; }
}
