namespace Barnabas.Protocol.Records;

/// <summary>A span of bytes that can be null, which Kafka distinguishes from empty. It refers to the caller's buffer.</summary>
public readonly ref struct OptionalBytes
{
    private OptionalBytes(ReadOnlySpan<byte> bytes)
    {
        Span = bytes;
        HasValue = true;
    }

    /// <summary>The null value, which equals <c>default</c>. A default span converts to an empty value instead.</summary>
    public static OptionalBytes Null => default;

    /// <summary>Whether the value is not null.</summary>
    public bool HasValue { get; }

    /// <summary>The bytes, or an empty span if the value is null.</summary>
    public ReadOnlySpan<byte> Span { get; }

    /// <summary>The number of bytes, or -1 if the value is null.</summary>
    public int Length => HasValue ? Span.Length : -1;

    public static implicit operator OptionalBytes(ReadOnlySpan<byte> bytes) => new(bytes);

    public static implicit operator OptionalBytes(byte[]? bytes) => bytes is null ? default : new(bytes);

    /// <summary>Returns a copy of the bytes, or null.</summary>
    public byte[]? ToArray() => HasValue ? Span.ToArray() : null;
}
