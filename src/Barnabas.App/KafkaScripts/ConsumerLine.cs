using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Barnabas.App.Records;

namespace Barnabas.App.KafkaScripts;

/// <summary>Formats a record as <c>kafka-console-consumer</c> does, according to its formatter properties. Immutable.</summary>
internal sealed class ConsumerLine
{
    private static readonly string[] Known =
    [
        "print.timestamp", "print.partition", "print.offset", "print.delivery", "print.epoch", "print.headers", "print.key", "print.value",
        "key.separator", "line.separator", "headers.separator", "null.literal", "key.deserializer", "value.deserializer",
    ];

    private readonly IReadOnlyDictionary<string, string> _properties;
    private readonly byte[] _between, _end, _null, _betweenHeaders;
    private readonly bool _hasTime, _hasPartition, _hasOffset, _hasDelivery, _hasEpoch, _hasHeaders, _hasKey, _hasValue;
    private readonly Func<byte[], byte[]> _key, _value;

    /// <summary>Reads the formatter properties.</summary>
    /// <exception cref="ArgumentException">A property is unknown, or names an unsupported class.</exception>
    public ConsumerLine(IReadOnlyDictionary<string, string> properties)
    {
        if (properties.Keys.FirstOrDefault(key => !Known.Contains(key)) is { } unknown)
        {
            throw new ArgumentException($"--formatter-property {unknown}: expected one of {string.Join(", ", Known)}");
        }

        _properties = properties;
        _hasTime = Is("timestamp");
        _hasPartition = Is("partition");
        _hasOffset = Is("offset");
        _hasDelivery = Is("delivery");
        _hasEpoch = Is("epoch");
        _hasHeaders = Is("headers");
        _hasKey = Is("key");
        _hasValue = Is("value", isDefault: true);
        _between = Text("key.separator", "\t");
        _end = Text("line.separator", "\n");
        _null = Text("null.literal", "null");
        _betweenHeaders = Text("headers.separator", ",");
        _key = Reader("key.deserializer");
        _value = Reader("value.deserializer");
    }

    /// <summary>Whether timestamps are printed.</summary>
    public bool HasTime => _hasTime;

    /// <summary>The timestamp type of the topic: <c>CreateTime</c> or <c>LogAppendTime</c>.</summary>
    public string TimeKind { get; init; } = "CreateTime";

    /// <summary>Writes a record.</summary>
    /// <exception cref="InvalidDataException">The key or value does not match its deserializer.</exception>
    public void Write(in PlainRecord record, IBufferWriter<byte> output)
    {
        var (key, value) = (record.Key is null ? _null : _key(record.Key), record.Value is null ? _null : _value(record.Value));
        var isFirst = true;
        Write(output, ref isFirst, _hasTime, record.TimestampMs < 0 ? "NO_TIMESTAMP" : $"{TimeKind}:{record.TimestampMs.ToString(CultureInfo.InvariantCulture)}");
        Write(output, ref isFirst, _hasPartition, $"Partition:{record.Partition}");
        Write(output, ref isFirst, _hasOffset, $"Offset:{record.Offset}");
        Write(output, ref isFirst, _hasDelivery, "Delivery:NOT_PRESENT");
        Write(output, ref isFirst, _hasEpoch, "Epoch:NOT_PRESENT");
        if (_hasHeaders)
        {
            Write(output, ref isFirst, true, record.Headers.Count == 0 ? "NO_HEADERS" : "");
            for (var i = 0; i < record.Headers.Count; i++)
            {
                output.Write(i > 0 ? _betweenHeaders : []);
                Encoding.UTF8.GetBytes($"{record.Headers[i].Key}:", output);
                output.Write(record.Headers[i].Value ?? _null);
            }
        }

        Write(output, ref isFirst, _hasKey, "");
        output.Write(_hasKey ? key : []);
        Write(output, ref isFirst, _hasValue, "");
        output.Write(_hasValue ? value : []);
        output.Write(_end);
    }

    private void Write(IBufferWriter<byte> output, ref bool isFirst, bool isWanted, string text)
    {
        if (isWanted)
        {
            output.Write(isFirst ? [] : _between);
            Encoding.UTF8.GetBytes(text, output);
            isFirst = false;
        }
    }

    private bool Is(string part, bool isDefault = false) =>
        _properties.TryGetValue($"print.{part}", out var text) ? string.Equals(text.Trim(), "true", StringComparison.OrdinalIgnoreCase) : isDefault;

    private byte[] Text(string property, string otherwise) => Encoding.UTF8.GetBytes(_properties.GetValueOrDefault(property, otherwise));

    private Func<byte[], byte[]> Reader(string property)
    {
        const string package = "org.apache.kafka.common.serialization.";
        var name = _properties.GetValueOrDefault(property, "");
        return name.Replace(package, "", StringComparison.Ordinal) switch
        {
            "" or "StringDeserializer" or "ByteArrayDeserializer" => static bytes => bytes,
            "LongDeserializer" => static bytes => Number(bytes, sizeof(long), BinaryPrimitives.TryReadInt64BigEndian(bytes, out var number) ? number : 0),
            "IntegerDeserializer" => static bytes => Number(bytes, sizeof(int), BinaryPrimitives.TryReadInt32BigEndian(bytes, out var number) ? number : 0),
            "ShortDeserializer" => static bytes => Number(bytes, sizeof(short), BinaryPrimitives.TryReadInt16BigEndian(bytes, out var number) ? number : 0),
            _ => throw new ArgumentException($"{property} {name}: only the String, ByteArray, Long, Integer and Short deserializers are supported; 'barnabas consume -o jsonl' prints any bytes in base64"),
        };
    }

    private static byte[] Number(byte[] bytes, int length, long number) => bytes.Length == length
        ? Encoding.UTF8.GetBytes(number.ToString(CultureInfo.InvariantCulture))
        : throw new InvalidDataException($"a record has {bytes.Length} bytes, but the deserializer expects {length}");
}
