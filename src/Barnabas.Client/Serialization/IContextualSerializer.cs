using System.Buffers;

namespace Barnabas.Client.Serialization;

/// <summary>
/// A serializer that needs a record's topic or headers, or that adds a header. A producer calls this interface's method in place of
/// <see cref="ISerializer{T}.Serialize"/>, first for the key and then for the value. Implementations must be thread-safe.
/// </summary>
/// <typeparam name="T">The type to serialize.</typeparam>
public interface IContextualSerializer<in T> : ISerializer<T>
{
    /// <summary>Appends the bytes of <paramref name="value"/> to <paramref name="output"/>.</summary>
    /// <param name="value">The key or the value.</param>
    /// <param name="output">Receives the bytes.</param>
    /// <param name="context">The record's topic and headers, which are valid only during the call.</param>
    /// <returns>False, with nothing appended, for a null key or a tombstone.</returns>
    bool Serialize(T value, IBufferWriter<byte> output, SerializerContext context);
}
