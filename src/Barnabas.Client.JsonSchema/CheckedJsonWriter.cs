using System.Buffers;
using System.Text.Json;
using Barnabas.Client.Serialization;

namespace Barnabas.Client.JsonSchema;

/// <summary>Writes a value only if it fits the shape of its schema, with one cached buffer per thread. Thread-safe.</summary>
internal sealed class CheckedJsonWriter<T>(ISerializer<T> json, SchemaShape shape, int schemaId)
{
    private const int MaxCachedBytes = 1 << 20;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _buffer;

    /// <exception cref="JsonException">The value does not fit.</exception>
    public void Write(T value, IBufferWriter<byte> output)
    {
        // The buffer is detached while in use, because a custom converter may call this method again.
        var buffer = _buffer ?? new();
        _buffer = null;
        json.Serialize(value, buffer);
        if (ValueCheck.FindViolation(shape, buffer.WrittenSpan) is { } violation)
        {
            throw new JsonException(
                $"The {typeof(T).Name} does not fit the schema with ID {schemaId}: {violation}. Change the value or the schema."
            );
        }

        output.Write(buffer.WrittenSpan);
        buffer.ResetWrittenCount();
        _buffer = buffer.Capacity <= MaxCachedBytes ? buffer : null;
    }
}
