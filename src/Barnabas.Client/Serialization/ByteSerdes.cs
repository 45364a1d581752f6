using System.Buffers;
using System.Text;

namespace Barnabas.Client.Serialization;

/// <summary>Serializes strings as UTF-8. Immutable.</summary>
internal sealed class TextSerde : ISerde<string?>
{
    public bool Serialize(string? value, IBufferWriter<byte> output)
    {
        if (value is not null)
        {
            Encoding.UTF8.GetBytes(value, output);
        }

        return value is not null;
    }

    public string? Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => isNull ? null : Encoding.UTF8.GetString(bytes);
}

/// <summary>Passes byte arrays through. Immutable.</summary>
internal sealed class ByteArraySerde : ISerde<byte[]?>
{
    public bool Serialize(byte[]? value, IBufferWriter<byte> output)
    {
        output.Write(value);
        return value is not null;
    }

    public byte[]? Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => isNull ? null : bytes.ToArray();
}

/// <summary>Passes memory through, and reads null as empty. Immutable.</summary>
internal sealed class MemorySerde : ISerde<ReadOnlyMemory<byte>>
{
    public bool Serialize(ReadOnlyMemory<byte> value, IBufferWriter<byte> output)
    {
        output.Write(value.Span);
        return true;
    }

    public ReadOnlyMemory<byte> Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => bytes.ToArray();
}
