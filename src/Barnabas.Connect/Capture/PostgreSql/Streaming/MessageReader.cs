using System.Buffers.Binary;
using System.Text;

namespace Barnabas.Connect.Capture.PostgreSql.Streaming;

/// <summary>
/// Reads the fields of a pgoutput message, and throws <see cref="InvalidDataException"/> at its end. Owned by the calling method.
/// </summary>
internal ref struct MessageReader(Span<byte> message)
{
    private Span<byte> _rest = message;

    public char ReadTag() => (char)ReadBytes(1)[0];

    public ushort ReadUInt16() => BinaryPrimitives.ReadUInt16BigEndian(ReadBytes(2));

    public uint ReadUInt32() => BinaryPrimitives.ReadUInt32BigEndian(ReadBytes(4));

    public ulong ReadUInt64() => BinaryPrimitives.ReadUInt64BigEndian(ReadBytes(8));

    public string ReadString()
    {
        string text = Encoding.UTF8.GetString(ReadBytes((uint)_rest.IndexOf((byte)0)));
        ReadTag();
        return text;
    }

    public Span<byte> ReadBytes(uint count)
    {
        Span<byte> bytes = count <= _rest.Length ? _rest[..(int)count] : throw new InvalidDataException("a message is truncated");
        _rest = _rest[bytes.Length..];
        return bytes;
    }
}
