using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Tests.Embedded.Schedules;

/// <summary>
/// A record whose parts are Latin-1 text, which preserves any bytes. A header is <c>name=value</c>, or only its name if its value is null.
/// Immutable.
/// </summary>
internal sealed record TextRecord(string? Key, string? Value, params string[] Headers)
{
    public long Offset { get; private init; }

    public long TimestampMs { get; private init; }

    /// <summary>The header of the batch from which the record was read.</summary>
    public RecordBatchHeader Batch { get; private init; }

    public long DueMs => long.Parse(GetHeader("barnabas.scheduled.due"));

    public long ScheduledOffset => long.Parse(GetHeader("barnabas.scheduled.offset"));

    /// <summary>Creates a record whose key and value are its name.</summary>
    public static TextRecord Delayed(string name, long delayMs) => new(name, name, $"barnabas.delay.ms={delayMs}");

    /// <summary>Creates a record whose key and value are its name.</summary>
    public static TextRecord DueAt(string name, long dueMs) => new(name, name, $"barnabas.deliver.at={dueMs}");

    /// <summary>Creates a half message whose ID and value are its name.</summary>
    public static TextRecord Held(string id, params string[] headers) =>
        new("key", id, ["barnabas.action=hold", $"barnabas.id={id}", .. headers]);

    /// <summary>Creates an action that names its records by ID.</summary>
    public static TextRecord Action(string action, string id) => new("key", null, $"barnabas.action={action}", $"barnabas.id={id}");

    public static byte[] Encode(IEnumerable<TextRecord> records, long timestampMs, BatchOptions options)
    {
        using ByteWriter output = new(),
            headers = new();
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(options);
        foreach (var record in records)
        {
            headers.Reset();
            foreach (var parts in record.Headers.Select(header => header.Split('=', 2)))
            {
                RecordHeaders.Write(headers, ToBytes(parts[0]), ToBytes(parts.ElementAtOrDefault(1)));
            }

            builder.Append(builder.Count, timestampMs, ToBytes(record.Key), ToBytes(record.Value), record.Headers.Length, headers.Written);
        }

        builder.End();
        return output.Written.ToArray();
    }

    /// <summary>Decodes the complete batches, and omits transaction markers.</summary>
    public static List<TextRecord> Decode(ReadOnlySpan<byte> batches)
    {
        var records = new List<TextRecord>();
        for (
            ;
            RecordBatchHeader.TryRead(batches, out var batch) && batch.SizeBytes <= batches.Length;
            batches = batches[(int)batch.SizeBytes..]
        )
        {
            using var body = new ByteWriter();
            var stored = batches[RecordBatchHeader.HeaderBytes..(int)batch.SizeBytes];
            Assert.Equal(ErrorCode.None, RecordCompression.Decompress(batch.Compression, stored, body, int.MaxValue));
            var reader = new RecordReader(body.Written, batch.RecordCount);
            while (!batch.IsControl && reader.TryRead(out var record))
            {
                var headers = new List<string>();
                for (var headerReader = record.Headers; headerReader.TryRead(out var name, out var value); )
                {
                    headers.Add(value.HasValue ? $"{ToText(name)}={ToText(value)}" : ToText(name)!);
                }

                records.Add(
                    new TextRecord(ToText(record.Key), ToText(record.Value), [.. headers])
                    {
                        Offset = batch.BaseOffset + record.OffsetDelta,
                        TimestampMs =
                            batch.TimestampType == TimestampType.LogAppendTime
                                ? batch.MaxTimestamp
                                : batch.BaseTimestamp + record.TimestampDelta,
                        Batch = batch,
                    }
                );
            }
        }

        return records;
    }

    /// <summary>Returns the value of a header that must occur once.</summary>
    public string GetHeader(string name) =>
        Assert.Single(Headers, header => header.StartsWith($"{name}=", StringComparison.Ordinal))[(name.Length + 1)..];

    private static byte[]? ToBytes(string? text) => text is null ? null : Encoding.Latin1.GetBytes(text);

    private static string? ToText(OptionalBytes bytes) => bytes.HasValue ? Encoding.Latin1.GetString(bytes.Span) : null;
}
