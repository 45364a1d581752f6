using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Groups.Records;

/// <summary>Encodes and decodes the values of consumer, share and streams group records: a version, then a message. Stateless.</summary>
internal static class RecordValues
{
    /// <summary>The only version of these keys and values.</summary>
    public const short Version = 0;

    /// <summary>Writes a value. Returns false for a tombstone, which has no value.</summary>
    public static bool Write(ByteWriter writer, IMessage? value)
    {
        if (value is null)
        {
            return false;
        }

        writer.WriteInt16(Version);
        value.Write(writer, Version);
        return true;
    }

    /// <summary>Reads a value, or returns null for a tombstone.</summary>
    /// <exception cref="MalformedException">The bytes do not match the schema of their version.</exception>
    public static T? Read<T>(OptionalBytes value)
        where T : class, IMessage<T>
    {
        if (!value.HasValue)
        {
            return null;
        }

        var body = new ByteReader(value.Span);
        var version = body.ReadInt16();
        return MessageCodec.Decode<T>(body.ReadSpan(body.Remaining), version);
    }
}
