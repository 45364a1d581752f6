using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Reading;
using Barnabas.Operations.RecordSearch;
using Barnabas.Operations.Text;
using Barnabas.WebConsole.Pages;
using Barnabas.WebConsole.Records;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Changes;

/// <summary>Produces a new or an edited record, and resends a stored one. Stateless.</summary>
internal static class RecordChanges
{
    private const int MaxCommandBytes = 2048;

    /// <summary>The form for a record. If the URL names a stored record, the form starts as its copy.</summary>
    public static async Task<Change> ProduceAsync(Visit visit)
    {
        var topic = visit.Require("topic");
        var stored = visit.Has("offset") && visit.Form is null ? await RecordPage.ReadAsync(visit) : null;
        var original = stored?.Record;
        var parent = new Link(topic, Links.To("records", ("topic", topic)));

        async Task<ChangePlan> PlanFormAsync()
        {
            var key = ParseBytes(visit, "key");
            var record = new PlainRecord(
                topic,
                await HasStoredKeyAsync(visit, key) ? visit.RequireNumber("partition") : -1,
                -1,
                -1,
                key,
                ParseBytes(visit, "value"),
                ParseHeaders(visit.Get("headers"))
            );
            return await PlanAsync(visit, record, FormatInput(record));
        }

        return new Change("Produce", parent, $"Write on topic:{visit.Get("target")}", PlanFormAsync)
        {
            Introduction = RecordPage.DescribeTransaction(stored?.Transaction),
            Fields =
            [
                .. CreateTargetFields(topic, isStored: visit.Has("offset")),
                .. CreateFields("key", "Key", original?.Key, isNew: original is null),
                .. CreateFields("value", "Value", original is { } copy ? copy.Value : [], isNew: original is null),
                new("headers", "Headers", FieldKind.Lines)
                {
                    Value = original is null ? null : FormatHeaders(original.Value.Headers),
                    Hint = "One NAME=VALUE on each line, or a JSON array of objects with a name and a value or valueBase64.",
                },
            ],
        };
    }

    /// <summary>The form that resends a record. Its bytes never pass through the browser, which would change line breaks.</summary>
    public static async Task<Change> ResendAsync(Visit visit)
    {
        var stored = await RecordPage.ReadAsync(visit);
        var record = stored.Record;
        var parent = new Link($"Offset {record.Offset}", Links.Record(record.Topic!, record.Partition, record.Offset));
        return new Change("Resend", parent, $"Write on topic:{visit.Get("target")}", async () =>
            await PlanAsync(visit, record, visit.Format(await RecordPage.GetCommandAsync(visit, stored)))
        )
        {
            Introduction =
                "The new record has the same key, value and headers, byte for byte, and the current time. "
                + RecordPage.DescribeTransaction(stored.Transaction),
            Fields = CreateTargetFields(RecordOrigin.Find(record)?.Topic ?? record.Topic!, isStored: true),
        };
    }

    /// <summary>Returns whether the URL names a record that still exists and has this key.</summary>
    private static async Task<bool> HasStoredKeyAsync(Visit visit, byte[]? key)
    {
        try
        {
            return visit.Has("offset")
                && (await RecordPage.ReadAsync(visit)).Record.Key is var stored
                && (stored is null ? key is null : key is not null && stored.AsSpan().SequenceEqual(key));
        }
        catch (PageException missing) when (missing.Status == StatusCodes.Status404NotFound)
        {
            return false;
        }
    }

    private static Field[] CreateTargetFields(string topic, bool isStored) =>
        [
            new("target", "Topic")
            {
                Value = topic,
                IsRequired = true,
                IsShort = true,
            },
            new("target-partition", "Partition")
            {
                IsShort = true,
                Placeholder = isStored ? "as before" : "chosen by the key",
                Hint = isStored ? "In another topic, or with another key, the key chooses." : null,
            },
        ];

    private static Field[] CreateFields(string name, string label, byte[]? bytes, bool isNew)
    {
        var format = bytes switch
        {
            null => isNew ? "optional" : "null",
            _ => IsEditable(bytes) ? "text" : "base64",
        };
        (string, string)[] optional = name == "key" ? [("optional", "Text; null if empty")] : [];
        return
        [
            new(name, label, FieldKind.Lines)
            {
                Value = format == "base64" ? Convert.ToBase64String(bytes!) : Encoding.UTF8.GetString(bytes ?? []),
            },
            Field.Choice(
                $"{name}-format",
                $"{label} format",
                [.. optional, ("text", "Text"), ("base64", "Base64"), ("hex", "Hex"), ("null", "Null")]
            ) with
            {
                Value = format,
            },
        ];
    }

    // A text area cannot return a carriage return or a NUL, and hides other control characters.
    private static bool IsEditable(byte[] bytes) =>
        Utf8.IsValid(bytes) && Encoding.UTF8.GetString(bytes) is var text && VisibleText.Escape(text, keepsLines: true) == text;

    private static byte[]? ParseBytes(Visit visit, string name)
    {
        var text = visit.Get(name) ?? "";
        var format = visit.Get($"{name}-format");
        try
        {
            return format switch
            {
                "null" => text.Length == 0
                    ? null
                    : throw new ArgumentException($"The {name} has text, but its format is Null. Clear it, or choose Text."),
                "optional" when text.Length == 0 => null,
                "base64" => Convert.FromBase64String(text),
                "hex" => Convert.FromHexString(string.Concat(text.Where(character => !char.IsWhiteSpace(character)))),
                _ => Encoding.UTF8.GetBytes(text.Replace("\r\n", "\n", StringComparison.Ordinal)),
            };
        }
        catch (FormatException)
        {
            throw new ArgumentException($"The {name} is not valid {format}.");
        }
    }

    private static string FormatHeaders(IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        var lines = string.Join('\n', headers.Select(header => $"{header.Key}={Encoding.UTF8.GetString(header.Value ?? [])}"));
        if (
            headers.All(header =>
                header is { Key: [not ('[' or ' '), ..], Value: { } value }
                && !header.Key.Contains('=')
                && VisibleText.Escape(header.Key) == header.Key
                && IsEditable(value)
                && !value.Contains((byte)'\n')
            )
        )
        {
            return lines;
        }

        using var json = JsonDocument.Parse(FormatContent(new PlainRecord(null, -1, -1, -1, null, null, headers), default));
        return json.RootElement.GetProperty("headers").GetRawText();
    }

    private static List<KeyValuePair<string, byte[]?>> ParseHeaders(string? text)
    {
        if (text?.TrimStart().StartsWith('[') != true)
        {
            return TopicChanges
                .ParsePairs(text)
                .ConvertAll(pair => KeyValuePair.Create(pair.Name, (byte[]?)Encoding.UTF8.GetBytes(pair.Value)));
        }

        try
        {
            using var json = JsonDocument.Parse(text);
            return
            [
                .. json
                    .RootElement.EnumerateArray()
                    .Select(header =>
                        KeyValuePair.Create(
                            header.GetProperty("name").GetString() ?? throw new FormatException("A name is null."),
                            header.TryGetProperty("value" + RecordJson.Base64, out var encoded) ? encoded.GetBytesFromBase64()
                                : header.GetProperty("value").GetString() is { } value ? Encoding.UTF8.GetBytes(value)
                                : null
                        )
                    ),
            ];
        }
        catch (Exception error) when (error is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new ArgumentException(
                $"The headers are not a JSON array such as [{{\"name\": \"a\", \"value\": \"b\"}}]. {error.Message}"
            );
        }
    }

    private static string FormatContent(PlainRecord record, JsonWriterOptions options)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, options))
        {
            json.WriteStartObject();
            RecordJson.WriteContent(json, record.Key, record.Value, record.Headers);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    private static string FormatInput(PlainRecord record) =>
        FormatContent(record, RecordJson.Options) is { Length: <= MaxCommandBytes } json
            ? $"printf '%s\\n' {ShellCommand.Quote(json)}"
            : "cat record.jsonl";

    // Clients hash keys differently, so only the previous partition keeps the order of a key and lets compaction replace its value.
    private static int? FindPreviousPartition(PlainRecord record, TopicInfo target)
    {
        TopicPartition?[] places = [new(record.Topic!, record.Partition), record.Partition >= 0 ? RecordOrigin.Find(record) : null];
        return places
            .FirstOrDefault(place => place?.Topic == target.Name && (uint)place.Value.Partition < target.Partitions.Count)
            ?.Partition;
    }

    // Describing the topic first keeps a misspelled name from creating a topic.
    private static async Task<ChangePlan> PlanAsync(Visit visit, PlainRecord record, string input)
    {
        var topic = await visit.RequireTopicAsync("target");
        var partition = (int?)visit.GetNumber("target-partition", max: topic.Partitions.Count - 1) ?? FindPreviousPartition(record, topic);
        var command = new ShellCommand("produce", topic.Name).With("--input", "jsonl").With("--partition", partition);
        return new ChangePlan($"{input} | {visit.Format(command)}", async () =>
        {
            await using var producer = visit.Visitor.CreateProducer();
            var place = await producer.SendAsync(
                new ProduceRecord<byte[]?, byte[]?>(topic.Name, record.Key, record.Value)
                {
                    Partition = partition,
                    Headers = record.Headers,
                }
            );
            return new($"Wrote offset {place.Offset} of partition {place.Partition}", Links.To("records", ("topic", topic.Name)));
        });
    }
}
