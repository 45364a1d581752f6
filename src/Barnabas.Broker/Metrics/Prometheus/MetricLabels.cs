using Barnabas.Base.Bytes;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>
/// A label set in exposition format, including the braces. It is encoded once and reused for every family of the same item. Immutable.
/// </summary>
internal readonly struct MetricLabels
{
    private readonly byte[]? _text;

    private MetricLabels(byte[] text) => _text = text;

    /// <summary>The empty label set.</summary>
    public static MetricLabels None => default;

    /// <summary>The encoded labels, in UTF-8.</summary>
    public ReadOnlySpan<byte> Text => _text;

    /// <summary>Encodes name and value pairs, escaping the values.</summary>
    public static MetricLabels Create(params ReadOnlySpan<(string Name, string Value)> labels)
    {
        using var text = new ByteWriter();
        foreach (var (name, value) in labels)
        {
            text.WriteUInt8((byte)(text.Length == 0 ? '{' : ','));
            text.WriteUtf8(name);
            text.WriteSpan("=\""u8);
            text.WriteUtf8(Escape(value));
            text.WriteUInt8((byte)'"');
        }

        text.WriteUInt8((byte)'}');
        return new MetricLabels(text.Written.ToArray());
    }

    private static string Escape(string value) =>
        value.AsSpan().IndexOfAny('\\', '"', '\n') < 0
            ? value
            : value
                .Replace("\\", "\\\\", StringComparison.Ordinal)
                .Replace("\"", "\\\"", StringComparison.Ordinal)
                .Replace("\n", "\\n", StringComparison.Ordinal);
}
