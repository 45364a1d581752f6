using System.Text;
using Barnabas.App.Output;
using Barnabas.App.Records;

namespace Barnabas.App.KafkaScripts;

/// <summary>Parses a line as <c>kafka-console-producer</c> does, according to its reader properties. Immutable.</summary>
internal sealed class ProducerLine
{
    private static readonly string[] Known =
        ["parse.key", "parse.headers", "key.separator", "headers.delimiter", "headers.separator", "headers.key.separator", "null.marker", "ignore.error"];

    private readonly bool _hasKey, _hasHeaders, _isLax;
    private readonly byte[] _behindKey, _behindHeaders, _betweenHeaders, _behindName;
    private readonly byte[]? _null;

    /// <summary>Reads the reader properties.</summary>
    /// <exception cref="ArgumentException">A property is unknown, or a separator is empty.</exception>
    public ProducerLine(IReadOnlyDictionary<string, string> properties)
    {
        if (properties.Keys.FirstOrDefault(key => !Known.Contains(key)) is { } unknown)
        {
            throw new ArgumentException($"--reader-property {unknown}: expected one of {string.Join(", ", Known)}");
        }

        bool Is(string key) => string.Equals(properties.GetValueOrDefault(key)?.Trim(), "true", StringComparison.OrdinalIgnoreCase);
        byte[] Text(string key, string otherwise) => Encoding.UTF8.GetBytes(properties.GetValueOrDefault(key, otherwise)) is { Length: > 0 } text
            ? text : throw new ArgumentException($"--reader-property {key} must not be empty");
        (_hasKey, _hasHeaders, _isLax) = (Is("parse.key"), Is("parse.headers"), Is("ignore.error"));
        (_behindKey, _behindHeaders) = (Text("key.separator", "\t"), Text("headers.delimiter", "\t"));
        (_betweenHeaders, _behindName) = (Text("headers.separator", ","), Text("headers.key.separator", ":"));
        _null = properties.TryGetValue("null.marker", out var marker) ? Encoding.UTF8.GetBytes(marker) : null;
    }

    /// <summary>True if a line has a key or headers.</summary>
    public bool IsStructured => _hasKey || _hasHeaders;

    /// <summary>Parses a line.</summary>
    /// <exception cref="InvalidDataException">A separator is missing.</exception>
    public PlainRecord Read(ReadOnlySpan<byte> line, long number)
    {
        var rest = line;
        var headers = _hasHeaders ? Cut(ref rest, _behindHeaders, "headers delimiter", line, number) : null;
        var key = _hasKey ? Cut(ref rest, _behindKey, "key separator", line, number) : null;
        return new PlainRecord(null, -1, -1, -1, Value(key), Value(rest.ToArray()), Value(headers) is { Length: > 0 } all ? Headers(all, number) : []);
    }

    private byte[]? Cut(ref ReadOnlySpan<byte> rest, byte[] end, string what, ReadOnlySpan<byte> line, long number)
    {
        var at = rest.IndexOf(end);
        if (at < 0)
        {
            return _isLax ? null : throw new InvalidDataException($"No {what} found on line number {number}: '{Terminal.Escape(line)}'");
        }

        var part = rest[..at].ToArray();
        rest = rest[(at + end.Length)..];
        return part;
    }

    private byte[]? Value(byte[]? bytes) => bytes is not null && _null is not null && bytes.AsSpan().SequenceEqual(_null) ? null : bytes;

    private List<KeyValuePair<string, byte[]?>> Headers(ReadOnlySpan<byte> text, long number)
    {
        var headers = new List<KeyValuePair<string, byte[]?>>();
        while (true)
        {
            var end = text.IndexOf(_betweenHeaders);
            var pair = end < 0 ? text : text[..end];
            var at = pair.IndexOf(_behindName);
            if (at >= 0)
            {
                headers.Add(new(Encoding.UTF8.GetString(pair[..at]), Value(pair[(at + _behindName.Length)..].ToArray())));
            }
            else if (!_isLax)
            {
                throw new InvalidDataException($"No header key separator found in pair '{Terminal.Escape(pair)}' on line number {number}");
            }

            if (end < 0)
            {
                return headers;
            }

            text = text[(end + _betweenHeaders.Length)..];
        }
    }
}
