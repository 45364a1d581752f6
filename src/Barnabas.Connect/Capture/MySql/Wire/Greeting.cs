using System.Text;

namespace Barnabas.Connect.Capture.MySql.Wire;

/// <summary>The initial handshake packet of a server. Immutable.</summary>
internal sealed record Greeting(string VersionText, uint ConnectionId, Capabilities Capabilities, byte[] Nonce, string Plugin)
{
    public const int NonceBytes = 20;

    private const int ProtocolVersion = 10;

    /// <exception cref="InvalidDataException">The packet is not the handshake of a supported server.</exception>
    public static Greeting Parse(ReadOnlySpan<byte> packet)
    {
        var fields = new FieldReader(packet);
        if (fields.ReadByte() is not ProtocolVersion and var protocol)
        {
            throw new InvalidDataException($"the protocol version is {protocol}");
        }

        var version = Encoding.UTF8.GetString(fields.ReadTerminated());
        var connectionId = fields.ReadUInt32();
        var nonceStart = fields.ReadBytes(9)[..8];
        uint capabilities = fields.ReadUInt16();
        fields.ReadBytes(3);
        capabilities |= (uint)fields.ReadUInt16() << 16;
        if (!((Capabilities)capabilities).HasFlag(Capabilities.Required))
        {
            throw new InvalidDataException($"version {version} lacks pluggable authentication");
        }

        var nonceLength = fields.ReadByte();
        fields.ReadBytes(10);
        var nonceEnd = fields.ReadBytes(Math.Max(13, nonceLength - 8))[..(NonceBytes - 8)];

        // MariaDB 10 adds this prefix for old replicas, which read only the first digit.
        return new Greeting(
            version.StartsWith("5.5.5-", StringComparison.Ordinal) ? version[6..] : version,
            connectionId,
            (Capabilities)capabilities,
            [.. nonceStart, .. nonceEnd],
            Encoding.UTF8.GetString(fields.ReadTerminated())
        );
    }
}

/// <summary>The protocol features that this client uses.</summary>
[Flags]
internal enum Capabilities : uint
{
    LongPassword = 1,
    LongColumnFlags = 1 << 2,
    Protocol41 = 1 << 9,
    Tls = 1 << 11,
    Transactions = 1 << 13,
    SecureConnection = 1 << 15,
    PluginAuthentication = 1 << 19,
    Required = Protocol41 | SecureConnection | PluginAuthentication,
}
