using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.ControllerClient;

/// <summary>Who asks, as brokers tell the controller in an envelope: a version, then Kafka's own message. Stateless.</summary>
internal static class ForwardedPrincipal
{
    private const int VersionBytes = 2;
    private const short Version = 0;

    /// <summary>The bytes for a principal.</summary>
    public static byte[] Write(Principal principal) =>
        [0, 0, .. MessageCodec.Encode(new DefaultPrincipalData { Type = principal.Type, Name = principal.Name }, 0)];

    /// <summary>The principal in the bytes; null where there is none.</summary>
    public static Principal? Read(byte[]? bytes)
    {
        if (bytes is not { Length: > VersionBytes } || BinaryPrimitives.ReadInt16BigEndian(bytes) != Version)
        {
            return null;
        }

        try
        {
            var data = MessageCodec.Decode<DefaultPrincipalData>(bytes.AsSpan(VersionBytes), Version);
            return new Principal(data.Type, data.Name);
        }
        catch (MalformedException)
        {
            return null;
        }
    }
}
