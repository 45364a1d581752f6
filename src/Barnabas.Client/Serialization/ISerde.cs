using System.Buffers;

namespace Barnabas.Client.Serialization;

/// <summary>Serializes a key or a value. Implementations must be thread-safe.</summary>
/// <typeparam name="T">The type to serialize.</typeparam>
public interface ISerializer<in T>
{
    /// <summary>Appends the bytes of <paramref name="value"/> to <paramref name="output"/>.</summary>
    /// <returns>False, with nothing appended, for a null key or a tombstone. That differs from an empty key or value.</returns>
    bool Serialize(T value, IBufferWriter<byte> output);
}

/// <summary>Deserializes a key or a value. Implementations must be thread-safe.</summary>
/// <typeparam name="T">The type to deserialize.</typeparam>
public interface IDeserializer<out T>
{
    /// <summary>
    /// Returns the value that the bytes represent. An exception reaches the application as a <see cref="RecordException"/>.
    /// </summary>
    /// <param name="bytes">The bytes, which are valid only during the call.</param>
    /// <param name="isNull">True for a null key or a tombstone.</param>
    T Deserialize(ReadOnlySpan<byte> bytes, bool isNull);
}

/// <summary>A serializer and deserializer for one type.</summary>
/// <typeparam name="T">The type.</typeparam>
public interface ISerde<T> : ISerializer<T>, IDeserializer<T>;
