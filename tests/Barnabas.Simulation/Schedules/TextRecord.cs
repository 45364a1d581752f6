using System.Globalization;
using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;

namespace Barnabas.Simulation.Schedules;

/// <summary>A record whose bytes are held as Latin-1 text, so that they are easy to compare and to print. Immutable.</summary>
internal sealed record TextRecord(string? Key, string? Value, params (string Name, string? Value)[] Headers)
{
    /// <summary>Returns the value of the last header of that name, or null.</summary>
    public string? this[string name] => Array.FindLast(Headers, header => header.Name == name).Value;

    /// <summary>Decodes the records of an uncompressed batch.</summary>
    public static List<TextRecord> Decode(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        var records = new List<TextRecord>();
        var reader = new RecordReader(batch, header);
        while (reader.TryRead(out var record))
        {
            var headers = new List<(string, string?)>();
            for (var each = record.Headers; each.TryRead(out var name, out var value); )
            {
                headers.Add((Encoding.Latin1.GetString(name), ToText(value)));
            }

            records.Add(new TextRecord(ToText(record.Key), ToText(record.Value), [.. headers]));
        }

        return records;
    }

    /// <summary>Encodes records as one batch.</summary>
    public static byte[] Encode(IEnumerable<TextRecord> records, in BatchOptions options, long timestampMs)
    {
        using var output = new ByteWriter();
        using var headers = new ByteWriter();
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(options);
        foreach (var record in records)
        {
            headers.Reset();
            Array.ForEach(record.Headers, each => RecordHeaders.Write(headers, Encoding.Latin1.GetBytes(each.Name), ToBytes(each.Value)));
            builder.Append(builder.Count, timestampMs, ToBytes(record.Key), ToBytes(record.Value), record.Headers.Length, headers.Written);
        }

        builder.End();
        return output.Written.ToArray();
    }

    /// <summary>Returns the value of a header as a number, or null if the record has no such header.</summary>
    public long? GetNumber(string name) => this[name] is { } text ? long.Parse(text, CultureInfo.InvariantCulture) : null;

    /// <summary>Returns a copy with one more header.</summary>
    public TextRecord With(string name, object value) =>
        this with
        {
            Headers = [.. Headers, (name, Convert.ToString(value, CultureInfo.InvariantCulture))],
        };

    /// <summary>Returns a copy without the headers of those names.</summary>
    public TextRecord Without(params string[] names) =>
        this with
        {
            Headers = Array.FindAll(Headers, header => !names.Contains(header.Name)),
        };

    /// <summary>Whether both records have the same key, value and headers.</summary>
    public bool IsSame(TextRecord other) => Key == other.Key && Value == other.Value && Headers.SequenceEqual(other.Headers);

    /// <inheritdoc/>
    public override string ToString() =>
        $"{Key}={Value?.TrimEnd('x')}({string.Join(' ', Headers.Select(header => $"{header.Name}={header.Value}"))})".Replace(
            "barnabas.",
            "",
            StringComparison.Ordinal
        );

    private static string? ToText(OptionalBytes bytes) => bytes.HasValue ? Encoding.Latin1.GetString(bytes.Span) : null;

    private static OptionalBytes ToBytes(string? text) => text is null ? default(OptionalBytes) : Encoding.Latin1.GetBytes(text);
}
