using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Barnabas.Client.Reading;

namespace Barnabas.App.KafkaScripts;

/// <summary>Formats a record as <c>kafka-console-consumer</c> does, according to its formatter properties. Immutable.</summary>
internal sealed class ConsoleMessageFormatter
{
    private static readonly string[] KnownProperties =
    [
        "print.timestamp",
        "print.partition",
        "print.offset",
        "print.delivery",
        "print.epoch",
        "print.headers",
        "print.key",
        "print.value",
        "key.separator",
        "line.separator",
        "headers.separator",
        "null.literal",
        "key.deserializer",
        "value.deserializer",
    ];

    private readonly IReadOnlyDictionary<string, string> _properties;
    private readonly byte[] _keySeparator,
        _lineSeparator,
        _nullLiteral,
        _headersSeparator;
    private readonly bool _hasTime,
        _hasPartition,
        _hasOffset,
        _hasDelivery,
        _hasEpoch,
        _hasHeaders,
        _hasKey,
        _hasValue;
    private readonly Func<byte[], byte[]> _key,
        _value;

    /// <summary>Reads the formatter properties.</summary>
    /// <exception cref="ArgumentException">A property is unknown, or names an unsupported class.</exception>
    public ConsoleMessageFormatter(IReadOnlyDictionary<string, string> properties)
    {
        if (properties.Keys.FirstOrDefault(key => !KnownProperties.Contains(key)) is { } unknown)
        {
            throw new ArgumentException($"--formatter-property {unknown}: expected one of {string.Join(", ", KnownProperties)}");
        }

        _properties = properties;
        _hasTime = IsPrinted("timestamp");
        _hasPartition = IsPrinted("partition");
        _hasOffset = IsPrinted("offset");
        _hasDelivery = IsPrinted("delivery");
        _hasEpoch = IsPrinted("epoch");
        _hasHeaders = IsPrinted("headers");
        _hasKey = IsPrinted("key");
        _hasValue = IsPrinted("value", isDefault: true);
        _keySeparator = GetBytes("key.separator", "\t");
        _lineSeparator = GetBytes("line.separator", "\n");
        _nullLiteral = GetBytes("null.literal", "null");
        _headersSeparator = GetBytes("headers.separator", ",");
        _key = CreateDeserializer("key.deserializer");
        _value = CreateDeserializer("value.deserializer");
    }

    /// <summary>Whether timestamps are printed.</summary>
    public bool HasTime => _hasTime;

    /// <summary>The timestamp type of the topic: <c>CreateTime</c> or <c>LogAppendTime</c>.</summary>
    public string TimestampType { get; init; } = "CreateTime";

    /// <summary>Writes a record.</summary>
    /// <exception cref="InvalidDataException">The key or value does not match its deserializer.</exception>
    public void Write(in PlainRecord record, IBufferWriter<byte> output)
    {
        var key = record.Key is null ? _nullLiteral : _key(record.Key);
        var value = record.Value is null ? _nullLiteral : _value(record.Value);
        var isFirst = true;
        Write(
            output,
            ref isFirst,
            _hasTime,
            record.TimestampMs < 0 ? "NO_TIMESTAMP" : $"{TimestampType}:{record.TimestampMs.ToString(CultureInfo.InvariantCulture)}"
        );
        Write(output, ref isFirst, _hasPartition, $"Partition:{record.Partition}");
        Write(output, ref isFirst, _hasOffset, $"Offset:{record.Offset}");
        Write(output, ref isFirst, _hasDelivery, "Delivery:NOT_PRESENT");
        Write(output, ref isFirst, _hasEpoch, "Epoch:NOT_PRESENT");
        if (_hasHeaders)
        {
            Write(output, ref isFirst, true, record.Headers.Count == 0 ? "NO_HEADERS" : "");
            for (var i = 0; i < record.Headers.Count; i++)
            {
                output.Write(i > 0 ? _headersSeparator : []);
                Encoding.UTF8.GetBytes($"{record.Headers[i].Key}:", output);
                output.Write(record.Headers[i].Value ?? _nullLiteral);
            }
        }

        Write(output, ref isFirst, _hasKey, "");
        output.Write(_hasKey ? key : []);
        Write(output, ref isFirst, _hasValue, "");
        output.Write(_hasValue ? value : []);
        output.Write(_lineSeparator);
    }

    private void Write(IBufferWriter<byte> output, ref bool isFirst, bool isEnabled, string text)
    {
        if (isEnabled)
        {
            output.Write(isFirst ? [] : _keySeparator);
            Encoding.UTF8.GetBytes(text, output);
            isFirst = false;
        }
    }

    private bool IsPrinted(string part, bool isDefault = false) =>
        _properties.TryGetValue($"print.{part}", out var text)
            ? string.Equals(text.Trim(), "true", StringComparison.OrdinalIgnoreCase)
            : isDefault;

    private byte[] GetBytes(string property, string defaultValue) =>
        Encoding.UTF8.GetBytes(_properties.GetValueOrDefault(property, defaultValue));

    private Func<byte[], byte[]> CreateDeserializer(string property)
    {
        const string package = "org.apache.kafka.common.serialization.";
        var name = _properties.GetValueOrDefault(property, "");
        return name.Replace(package, "", StringComparison.Ordinal) switch
        {
            "" or "StringDeserializer" or "ByteArrayDeserializer" => static bytes => bytes,
            "LongDeserializer" => static bytes =>
                FormatNumber(bytes, sizeof(long), BinaryPrimitives.TryReadInt64BigEndian(bytes, out var number) ? number : 0),
            "IntegerDeserializer" => static bytes =>
                FormatNumber(bytes, sizeof(int), BinaryPrimitives.TryReadInt32BigEndian(bytes, out var number) ? number : 0),
            "ShortDeserializer" => static bytes =>
                FormatNumber(bytes, sizeof(short), BinaryPrimitives.TryReadInt16BigEndian(bytes, out var number) ? number : 0),
            _ => throw new ArgumentException(
                $"{property} {name}: only the String, ByteArray, Long, "
                    + $"Integer and Short deserializers are supported; 'barnabas consume -o jsonl' prints any bytes in base64"
            ),
        };
    }

    private static byte[] FormatNumber(byte[] bytes, int length, long number) =>
        bytes.Length == length
            ? Encoding.UTF8.GetBytes(number.ToString(CultureInfo.InvariantCulture))
            : throw new InvalidDataException($"a record has {bytes.Length} bytes, but the deserializer expects {length}");
}
