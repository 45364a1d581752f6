using Barnabas.Client;
using Barnabas.Client.Serialization;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Deserializes records just before they are handled, so that the bytes are still there for one that fails. Immutable.</summary>
internal sealed class RecordDeserializer<TKey, TValue>(IDeserializer<TKey> keys, IDeserializer<TValue> values)
{
    /// <exception cref="UnreadableException">The bytes are no such key or value.</exception>
    public ConsumeRecord<TKey, TValue> Deserialize(RawRecord record) => record.With(Read(keys, record.Key), Read(values, record.Value));

    private static T Read<T>(IDeserializer<T> deserializer, byte[]? bytes)
    {
        try
        {
            return deserializer.Deserialize(bytes, isNull: bytes is null);
        }
        catch (Exception error)
        {
            throw new UnreadableException($"The {typeof(T).Name} cannot be made of its bytes: {error.Message}", error);
        }
    }
}

/// <summary>A record that no further attempt makes readable.</summary>
internal sealed class UnreadableException(string message, Exception cause) : Exception(message, cause);
