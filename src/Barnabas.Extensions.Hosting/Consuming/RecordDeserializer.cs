using Barnabas.Client;
using Barnabas.Client.Serialization;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Deserializes a record just before it is handled, so that its bytes remain available if it fails. Immutable.</summary>
internal sealed class RecordDeserializer<TKey, TValue>(IDeserializer<TKey> keys, IDeserializer<TValue> values)
{
    /// <exception cref="UnreadableException">The key or the value cannot be deserialized.</exception>
    public ConsumeRecord<TKey, TValue> Deserialize(RawRecord record) => record.With(Read(keys, record.Key), Read(values, record.Value));

    private static T Read<T>(IDeserializer<T> deserializer, byte[]? bytes)
    {
        try
        {
            return deserializer.Deserialize(bytes, isNull: bytes is null);
        }
        catch (Exception error)
        {
            throw new UnreadableException($"The {typeof(T).Name} cannot be deserialized: {error.Message}", error);
        }
    }
}

/// <summary>A record cannot be deserialized, so retrying it is pointless.</summary>
internal sealed class UnreadableException(string message, Exception cause) : Exception(message, cause);
