using System.Buffers;
using Barnabas.Client.Serialization;

namespace Barnabas.Client.JsonSchema;

/// <summary>Checks each value against the shape of its schema, with one cached buffer per thread. Thread-safe.</summary>
/// <param name="json">The serializer.</param>
/// <param name="shape">The schema.</param>
/// <param name="onViolation">Receives the path and the reason. The value is written unless it throws.</param>
internal sealed class CheckedJsonWriter<T>(ISerializer<T> json, SchemaShape shape, Action<string> onViolation)
{
    private const int MaxCachedBytes = 1 << 20;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _buffer;

    public void Write(T value, IBufferWriter<byte> output)
    {
        // The buffer is detached while in use, because a custom converter may call this method again.
        var buffer = _buffer ?? new();
        _buffer = null;
        json.Serialize(value, buffer);
        if (ValueCheck.FindViolation(shape, buffer.WrittenSpan) is { } violation)
        {
            onViolation(violation);
        }

        output.Write(buffer.WrittenSpan);
        buffer.ResetWrittenCount();
        _buffer = buffer.Capacity <= MaxCachedBytes ? buffer : null;
    }
}
