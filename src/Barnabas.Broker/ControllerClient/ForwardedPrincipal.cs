using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.ControllerClient;

/// <summary>Serializes the principal in an Envelope request: a version, followed by Kafka's DefaultPrincipalData. Stateless.</summary>
internal static class ForwardedPrincipal
{
    private const int VersionBytes = 2;
    private const short Version = 0;

    public static byte[] Write(Principal principal) =>
        [0, 0, .. MessageCodec.Encode(new DefaultPrincipalData { Type = principal.Type, Name = principal.Name }, 0)];

    /// <summary>Returns the principal, or null if the bytes are missing or invalid.</summary>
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
