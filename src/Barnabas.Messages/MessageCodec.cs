using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages;

/// <summary>Encodes and decodes message bodies.</summary>
public static class MessageCodec
{
    /// <summary>
    /// Inputs up to this size are decoded without prior validation. Decoding allocates at most 45 bytes per input byte (for an empty
    /// nullable list), plus 8 for each enclosing list, so a malformed input of this size allocates less than 64 KiB.
    /// </summary>
    internal const int MaxUnvalidatedBytes = 512;

    /// <summary>
    /// Decodes a message from untrusted bytes. Inputs above 512 bytes are validated before anything is allocated, so that malformed input
    /// is cheap to reject. Trailing bytes are ignored, as in Kafka.
    /// </summary>
    /// <exception cref="MalformedException">The bytes do not match the schema, or the version does not exist.</exception>
    public static T Decode<T>(ReadOnlySpan<byte> bytes, short version)
        where T : IMessage<T>
    {
        if (bytes.Length > MaxUnvalidatedBytes)
        {
            var walk = new ByteReader(bytes);
            MessageValidator.Validate(T.Schema, ref walk, version);
        }

        var reader = new ByteReader(bytes);
        return T.Read(ref reader, version);
    }

    /// <summary>Encodes a message without header or size prefix.</summary>
    /// <exception cref="UnsupportedVersionException">The version cannot represent the message.</exception>
    public static byte[] Encode(IMessage message, short version)
    {
        using var writer = new ByteWriter();
        message.Write(writer, version);
        return writer.Written.ToArray();
    }
}
