using System.Buffers;
using Avro;
using Avro.IO;
using Barnabas.Client.SchemaRegistry;

namespace Barnabas.Client.Avro;

/// <summary>
/// Writes and reads a key or a value that is one primitive. In Confluent's wire format, a schema that is only <c>bytes</c> has no length
/// before its bytes. Stateless.
/// </summary>
internal static class AvroPrimitive<T>
{
    /// <exception cref="NotSupportedException">The type is not a primitive of Avro.</exception>
    public static Schema CreateSchema() =>
        PrimitiveSchema.Create(
            Type.GetTypeCode(Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T)) switch
            {
                _ when (Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T)).IsEnum => throw CreateUnsupported(),
                _ when typeof(T) == typeof(byte[]) => Schema.Type.Bytes,
                TypeCode.String => Schema.Type.String,
                TypeCode.Int32 => Schema.Type.Int,
                TypeCode.Int64 => Schema.Type.Long,
                TypeCode.Single => Schema.Type.Float,
                TypeCode.Double => Schema.Type.Double,
                TypeCode.Boolean => Schema.Type.Boolean,
                _ => throw CreateUnsupported(),
            }
        );

    public static Action<T, IBufferWriter<byte>> CreateWriter(Schema schema, int? branch) =>
        schema.Tag == Schema.Type.Bytes && branch is null
            ? (value, output) => output.Write((byte[])(object)value!)
            : new AvroWriter<T>(schema, branch).Write;

    public static PayloadReader<T?> CreateReader(Schema writer, Schema reader)
    {
        var isBare = AvroUnits.GetBase(writer).Tag == Schema.Type.Bytes;
        if (isBare && reader.Tag == Schema.Type.Bytes)
        {
            return tagged => (T)(object)tagged.Payload.ToArray();
        }

        var nullable = default(T) is null ? UnionSchema.Create([PrimitiveSchema.Create(Schema.Type.Null), reader]) : reader;
        var inner = new AvroReader<object>(writer, writer is UnionSchema ? nullable : reader, null);
        return tagged => (T?)inner.Read(isBare ? new(tagged.Tag, AddLength(tagged.Payload), []) : tagged);
    }

    private static byte[] AddLength(ReadOnlySpan<byte> bytes)
    {
        using var output = new MemoryStream();
        new BinaryEncoder(output).WriteBytes(bytes.ToArray());
        return output.ToArray();
    }

    private static NotSupportedException CreateUnsupported() =>
        new($"{typeof(T)} is not a primitive Avro type. Use string, int, long, float, double, bool or byte[].");
}
