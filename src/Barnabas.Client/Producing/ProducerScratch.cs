using System.Text;
using Barnabas.Base.Bytes;

namespace Barnabas.Client.Producing;

/// <summary>The buffers into which a thread serializes a record before appending it to a batch. Owned by that thread.</summary>
internal sealed class ProducerScratch
{
    private const int MaxRetainedBytes = 1 << 20;

    [ThreadStatic]
    private static ProducerScratch? _cached;

    public ByteWriter Key { get; } = new();

    public ByteWriter Value { get; } = new();

    public ByteWriter Headers { get; } = new();

    /// <summary>The headers that serializers may change before they are encoded.</summary>
    public List<KeyValuePair<string, byte[]?>> EditableHeaders { get; } = [];

    /// <summary>Takes the thread's instance. It is detached while in use, because a serializer may itself send a record.</summary>
    public static ProducerScratch Take()
    {
        var scratch = _cached ?? new ProducerScratch();
        _cached = null;
        return scratch;
    }

    /// <summary>Fills and returns <see cref="EditableHeaders"/>.</summary>
    public List<KeyValuePair<string, byte[]?>> CopyHeaders(IReadOnlyList<KeyValuePair<string, byte[]?>>? headers)
    {
        for (var i = 0; i < headers?.Count; i++)
        {
            EditableHeaders.Add(headers[i]);
        }

        return EditableHeaders;
    }

    /// <summary>Appends an encoded header.</summary>
    public void AddHeader(string name, byte[]? value)
    {
        Headers.WriteVarInt(Encoding.UTF8.GetByteCount(name));
        Headers.WriteUtf8(name);
        Headers.WriteVarInt(value?.Length ?? -1);
        Headers.WriteSpan(value);
    }

    /// <summary>Clears the buffers, and gives the instance back to the thread.</summary>
    public void Return()
    {
        Key.Release(MaxRetainedBytes);
        Value.Release(MaxRetainedBytes);
        Headers.Release(MaxRetainedBytes);
        EditableHeaders.Clear();
        _cached = this;
    }
}
