using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Barnabas.Client.Serialization;

/// <summary>Serializes integers in big-endian order. Immutable.</summary>
internal sealed class NumberSerde<T> : ISerde<T>
    where T : struct, IBinaryInteger<T>
{
    public bool Serialize(T value, IBufferWriter<byte> output)
    {
        // WriteBigEndian is a default interface method, which would box the number.
        value.TryWriteBigEndian(output.GetSpan(Unsafe.SizeOf<T>()), out var written);
        output.Advance(written);
        return true;
    }

    public T Deserialize(ReadOnlySpan<byte> bytes, bool isNull) =>
        T.ReadBigEndian(FixedSize.Validate<T>(bytes, isNull, Unsafe.SizeOf<T>()), isUnsigned: false);
}

/// <summary>Serializes a float in big-endian IEEE 754 form. Immutable.</summary>
internal sealed class FloatSerde : ISerde<float>
{
    public bool Serialize(float value, IBufferWriter<byte> output)
    {
        BinaryPrimitives.WriteSingleBigEndian(output.GetSpan(sizeof(float)), value);
        output.Advance(sizeof(float));
        return true;
    }

    public float Deserialize(ReadOnlySpan<byte> bytes, bool isNull) =>
        BinaryPrimitives.ReadSingleBigEndian(FixedSize.Validate<float>(bytes, isNull, sizeof(float)));
}

/// <summary>Serializes a double in big-endian IEEE 754 form. Immutable.</summary>
internal sealed class DoubleSerde : ISerde<double>
{
    public bool Serialize(double value, IBufferWriter<byte> output)
    {
        BinaryPrimitives.WriteDoubleBigEndian(output.GetSpan(sizeof(double)), value);
        output.Advance(sizeof(double));
        return true;
    }

    public double Deserialize(ReadOnlySpan<byte> bytes, bool isNull) =>
        BinaryPrimitives.ReadDoubleBigEndian(FixedSize.Validate<double>(bytes, isNull, sizeof(double)));
}

/// <summary>Serializes a GUID as 36 characters. Immutable.</summary>
internal sealed class GuidSerde : ISerde<Guid>
{
    private const int Characters = 36;

    public bool Serialize(Guid value, IBufferWriter<byte> output)
    {
        value.TryFormat(output.GetSpan(Characters), out var written);
        output.Advance(written);
        return true;
    }

    public Guid Deserialize(ReadOnlySpan<byte> bytes, bool isNull) =>
        Guid.ParseExact(System.Text.Encoding.ASCII.GetString(FixedSize.Validate<Guid>(bytes, isNull, Characters)), "D");
}

/// <summary>Adds null handling to the serde of a value type. Immutable.</summary>
internal sealed class OptionalSerde<T>(ISerde<T> inner) : ISerde<T?>
    where T : struct
{
    public bool Serialize(T? value, IBufferWriter<byte> output) => value is { } present && inner.Serialize(present, output);

    public T? Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => isNull ? null : inner.Deserialize(bytes, isNull);
}

/// <summary>Validates the length of fixed-size values. Stateless.</summary>
internal static class FixedSize
{
    public static ReadOnlySpan<byte> Validate<T>(ReadOnlySpan<byte> bytes, bool isNull, int expected) =>
        isNull
            ? throw new FormatException($"Cannot read null as {typeof(T).Name}. Use {typeof(T).Name}? for keys or values that may be null.")
        : bytes.Length != expected
            ? throw new FormatException($"Cannot read {bytes.Length} bytes as {typeof(T).Name}, which has {expected}.")
        : bytes;
}
