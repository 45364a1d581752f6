using System.Buffers;
using Barnabas.Client.Serialization;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Client.SchemaRegistry;

/// <summary>
/// Writes values with one registered schema in Confluent's wire format, and reads values of any version. Null is a null key or a tombstone.
/// Writing never contacts the registry. Thread-safe.
/// </summary>
/// <typeparam name="T">The type of the values.</typeparam>
public sealed class SchemaSerde<T> : ISerde<T?>, IPreparingDeserializer<T?>
{
    private readonly Action<T, IBufferWriter<byte>>? _write;

    internal SchemaSerde(int schemaId, Action<T, IBufferWriter<byte>> write, IPreparingDeserializer<T?> deserializer)
    {
        SchemaId = schemaId;
        _write = write;
        Deserializer = deserializer;
    }

    internal SchemaSerde(IContextualSerializer<T?> multiType, IPreparingDeserializer<T?> deserializer)
    {
        MultiType = multiType;
        Deserializer = deserializer;
    }

    /// <summary>The ID that precedes each serialized value, or 0 for a <see cref="MultiTypeSerde{TBase}"/>, which has several.</summary>
    public int SchemaId { get; }

    internal IPreparingDeserializer<T?> Deserializer { get; }

    /// <summary>The serializer that a producer calls in place of this one, or null for a serde with one schema.</summary>
    internal IContextualSerializer<T?>? MultiType { get; }

    /// <inheritdoc/>
    public bool Serialize(T? value, IBufferWriter<byte> output)
    {
        if (value is null)
        {
            return false;
        }

        if (_write is null)
        {
            return MultiType!.Serialize(value, output);
        }

        SchemaTag.WritePrefix(SchemaId, output.GetSpan(SchemaTag.IdBytes));
        output.Advance(SchemaTag.IdBytes);
        _write(value, output);
        return true;
    }

    /// <inheritdoc/>
    public ValueTask<IDeserializer<T?>> PrepareAsync(
        ReadOnlySpan<byte> bytes,
        DeserializationContext context,
        CancellationToken cancellationToken
    ) => Deserializer.PrepareAsync(bytes, context, cancellationToken);

    /// <summary>Reads a value outside a consumer. It sees no headers, and blocks while it fetches a schema that is not cached.</summary>
    /// <param name="bytes">The bytes, which start with a schema ID.</param>
    /// <param name="isNull">True for a null key or a tombstone.</param>
    /// <exception cref="InvalidDataException">The bytes have no ID, the ID does not exist, or its schema has another format. Each format's
    /// library also has its own exceptions.</exception>
    /// <exception cref="SchemaRegistryException">The schema cannot be fetched.</exception>
    public T? Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => Deserializer.Deserialize(bytes, isNull);
}
