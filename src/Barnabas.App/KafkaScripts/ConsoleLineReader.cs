using System.Text;
using Barnabas.App.Output;
using Barnabas.Client.Reading;

namespace Barnabas.App.KafkaScripts;

/// <summary>Parses a line as <c>kafka-console-producer</c> does, according to its reader properties. Immutable.</summary>
internal sealed class ConsoleLineReader
{
    private static readonly string[] KnownProperties =
    [
        "parse.key",
        "parse.headers",
        "key.separator",
        "headers.delimiter",
        "headers.separator",
        "headers.key.separator",
        "null.marker",
        "ignore.error",
    ];

    private readonly bool _hasKey,
        _hasHeaders,
        _ignoresErrors;
    private readonly byte[] _keySeparator,
        _headersDelimiter,
        _headersSeparator,
        _headerKeySeparator;
    private readonly byte[]? _nullMarker;

    /// <summary>Reads the reader properties.</summary>
    /// <exception cref="ArgumentException">A property is unknown, or a separator is empty.</exception>
    public ConsoleLineReader(IReadOnlyDictionary<string, string> properties)
    {
        if (properties.Keys.FirstOrDefault(key => !KnownProperties.Contains(key)) is { } unknown)
        {
            throw new ArgumentException($"--reader-property {unknown}: expected one of {string.Join(", ", KnownProperties)}");
        }

        bool IsEnabled(string key) => string.Equals(properties.GetValueOrDefault(key)?.Trim(), "true", StringComparison.OrdinalIgnoreCase);
        byte[] GetSeparator(string key, string defaultValue) =>
            Encoding.UTF8.GetBytes(properties.GetValueOrDefault(key, defaultValue)) is { Length: > 0 } text
                ? text
                : throw new ArgumentException($"--reader-property {key} must not be empty");
        _hasKey = IsEnabled("parse.key");
        _hasHeaders = IsEnabled("parse.headers");
        _ignoresErrors = IsEnabled("ignore.error");
        _keySeparator = GetSeparator("key.separator", "\t");
        _headersDelimiter = GetSeparator("headers.delimiter", "\t");
        _headersSeparator = GetSeparator("headers.separator", ",");
        _headerKeySeparator = GetSeparator("headers.key.separator", ":");
        _nullMarker = properties.TryGetValue("null.marker", out var marker) ? Encoding.UTF8.GetBytes(marker) : null;
    }

    /// <summary>Whether lines are parsed into a key or headers in addition to the value.</summary>
    public bool IsStructured => _hasKey || _hasHeaders;

    /// <summary>Parses a line.</summary>
    /// <exception cref="InvalidDataException">A separator is missing.</exception>
    public PlainRecord Read(ReadOnlySpan<byte> line, long number)
    {
        var rest = line;
        var headers = _hasHeaders ? ReadField(ref rest, _headersDelimiter, "headers delimiter", line, number) : null;
        var key = _hasKey ? ReadField(ref rest, _keySeparator, "key separator", line, number) : null;
        return new PlainRecord(
            null,
            -1,
            -1,
            -1,
            ApplyNullMarker(key),
            ApplyNullMarker(rest.ToArray()),
            ApplyNullMarker(headers) is { Length: > 0 } all ? ParseHeaders(all, number) : []
        );
    }

    private byte[]? ReadField(ref ReadOnlySpan<byte> rest, byte[] end, string separatorName, ReadOnlySpan<byte> line, long number)
    {
        var index = rest.IndexOf(end);
        if (index < 0)
        {
            return _ignoresErrors
                ? null
                : throw new InvalidDataException($"line {number} lacks the {separatorName}; add it to '{Terminal.Escape(line)}'");
        }

        var part = rest[..index].ToArray();
        rest = rest[(index + end.Length)..];
        return part;
    }

    private byte[]? ApplyNullMarker(byte[]? bytes) =>
        bytes is not null && _nullMarker is not null && bytes.AsSpan().SequenceEqual(_nullMarker) ? null : bytes;

    private List<KeyValuePair<string, byte[]?>> ParseHeaders(ReadOnlySpan<byte> text, long number)
    {
        var headers = new List<KeyValuePair<string, byte[]?>>();
        while (true)
        {
            var end = text.IndexOf(_headersSeparator);
            var pair = end < 0 ? text : text[..end];
            var index = pair.IndexOf(_headerKeySeparator);
            if (index >= 0)
            {
                headers.Add(
                    new(Encoding.UTF8.GetString(pair[..index]), ApplyNullMarker(pair[(index + _headerKeySeparator.Length)..].ToArray()))
                );
            }
            else if (!_ignoresErrors)
            {
                throw new InvalidDataException($"line {number}: the header '{Terminal.Escape(pair)}' needs a separator after its key");
            }
            else if (!pair.IsEmpty)
            {
                headers.Add(new(Encoding.UTF8.GetString(pair), null));
            }

            if (end < 0)
            {
                return headers;
            }

            text = text[(end + _headersSeparator.Length)..];
        }
    }
}
