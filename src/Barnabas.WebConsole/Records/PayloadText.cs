using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Barnabas.Operations.RecordSearch;
using Barnabas.WebConsole.Ui;

namespace Barnabas.WebConsole.Records;

/// <summary>
/// Decodes keys and values for display. A JSON number is never parsed, so it keeps the digits that are stored. Stateless.
/// </summary>
internal static class PayloadText
{
    private const int PreviewBytes = 240,
        HexLineBytes = 16,
        MaxJsonDepth = 32;

    /// <summary>Returns the beginning of some bytes on one line, as text or else as hexadecimal digits.</summary>
    public static Cell Preview(byte[]? bytes)
    {
        if (bytes is not { Length: > 0 })
        {
            return Cell.Muted(bytes is null ? "null" : "empty");
        }

        var isTruncated = bytes.Length > PreviewBytes;
        var start = bytes.AsSpan(0, Math.Min(bytes.Length, PreviewBytes));
        var text = DecodeText(JsonEscapes.Normalize(start), isTruncated);
        return Cell.Code((text ?? $"0x{Convert.ToHexStringLower(start)}") + (isTruncated ? "…" : ""));
    }

    /// <summary>Returns the bytes as indented JSON, as text or as a hexadecimal dump: the first form that fits.</summary>
    /// <param name="bytes">The bytes.</param>
    /// <param name="isTruncated">Whether the bytes are only the beginning of the stored ones.</param>
    /// <param name="view"><c>text</c> or <c>hex</c> to skip the forms before it.</param>
    public static (string Format, List<Token> Tokens) Decode(ReadOnlySpan<byte> bytes, bool isTruncated, string? view = null) =>
        view is null && FormatJson(JsonEscapes.Normalize(bytes), isTruncated) is { } json ? ("JSON", json)
        : view != "hex" && DecodeText(bytes, isTruncated) is { } text ? ("text", [new(null, VisibleText.Escape(text, keepsLines: true))])
        : ("binary", [new(null, FormatHex(bytes))]);

    /// <summary>Returns why bytes are shown as a hexadecimal dump.</summary>
    public static string ExplainBinary(ReadOnlySpan<byte> bytes) =>
        bytes is [0, _, _, _, _, _, ..]
            ? $"The bytes are not text. If a schema registry's serializer wrote them, "
                + $"their schema ID is {BinaryPrimitives.ReadUInt32BigEndian(bytes[1..])}."
            : "The bytes are not UTF-8 text.";

    /// <summary>Returns null for bytes that are not UTF-8, or that contain NUL, as binary numbers do.</summary>
    private static string? DecodeText(ReadOnlySpan<byte> bytes, bool isTruncated)
    {
        var characters = new char[bytes.Length];
        var status = Utf8.ToUtf16(bytes, characters, out _, out var length, replaceInvalidSequences: false, isFinalBlock: !isTruncated);
        return status is OperationStatus.Done or OperationStatus.NeedMoreData && !bytes.Contains((byte)0)
            ? new string(characters, 0, length)
            : null;
    }

    private static List<Token>? FormatJson(ReadOnlySpan<byte> bytes, bool isTruncated)
    {
        if (bytes.TrimStart(" \t\r\n"u8) is not [(byte)'{' or (byte)'[', ..] || DecodeText(bytes, isTruncated) is null)
        {
            return null;
        }

        var tokens = new List<Token>();
        var previous = JsonTokenType.None;
        var reader = new Utf8JsonReader(
            bytes,
            isFinalBlock: !isTruncated,
            new JsonReaderState(new JsonReaderOptions { MaxDepth = MaxJsonDepth })
        );
        try
        {
            for (; reader.Read(); previous = reader.TokenType)
            {
                var isEnd = reader.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray;
                var isFirst = previous is JsonTokenType.StartObject or JsonTokenType.StartArray;
                tokens.Add(
                    new(
                        null,
                        previous == JsonTokenType.PropertyName ? ": "
                            : previous == JsonTokenType.None || (isEnd && isFirst) ? ""
                            : $"{(isEnd || isFirst ? "" : ",")}\n{new string(' ', 2 * reader.CurrentDepth)}"
                    )
                );
                var text = VisibleText.Escape(Encoding.UTF8.GetString(reader.ValueSpan));
                tokens.Add(
                    reader.TokenType switch
                    {
                        JsonTokenType.PropertyName => new("property", $"\"{text}\""),
                        JsonTokenType.String => new("string", $"\"{text}\""),
                        JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False or JsonTokenType.Null => new("constant", text),
                        _ => new(null, text),
                    }
                );
            }
        }
        catch (JsonException)
        {
            return null;
        }

        // The reader stops before a token that is truncated, which may be most of the bytes.
        tokens.Add(new(null, isTruncated ? VisibleText.Escape(DecodeText(bytes[(int)reader.BytesConsumed..], isTruncated)) : ""));
        return tokens;
    }

    private static string FormatHex(ReadOnlySpan<byte> bytes) =>
        string.Join(
            '\n',
            bytes
                .ToArray()
                .Chunk(HexLineBytes)
                .Select(
                    (line, index) =>
                        $"{index * HexLineBytes:x6}  {string.Join(' ', line.Select(each => $"{each:x2}")), -47}  "
                        + string.Concat(line.Select(each => each is >= 32 and < 127 ? (char)each : '.'))
                )
        );
}
