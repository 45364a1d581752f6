using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Barnabas.App.Records;

/// <summary>
/// Writes records as JSON lines. Bytes that are not UTF-8 are written as Base64, in a field with the suffix <c>Base64</c>. Stateless.
/// </summary>
internal static class RecordJson
{
    /// <summary>The suffix of the name of a field in base64.</summary>
    public const string Base64 = "Base64";

    /// <summary>The JSON property that marks aborted records and records of open transactions in a log dump, and its two values.</summary>
    public const string Transaction = "transaction", Aborted = "aborted", Unresolved = "unresolved";

    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Writes a record as one line.</summary>
    public static void Write(in PlainRecord record, IBufferWriter<byte> output) => Write(record, null, output);

    /// <summary>Writes a record as one line, with the state of its transaction unless that is null.</summary>
    public static void Write(in PlainRecord record, string? transaction, IBufferWriter<byte> output)
    {
        using (var json = new Utf8JsonWriter(output, Options))
        {
            json.WriteStartObject();
            json.WriteString("topic", record.Topic);
            json.WriteNumber("partition", record.Partition);
            json.WriteNumber("offset", record.Offset);
            if (record.TimestampMs >= 0)
            {
                json.WriteString("time", RecordTime.Format(record.TimestampMs));
            }

            if (transaction is not null)
            {
                json.WriteString(Transaction, transaction);
            }

            WriteBytes(json, "key", record.Key);
            WriteBytes(json, "value", record.Value);
            if (record.Headers.Count > 0)
            {
                json.WriteStartArray("headers");
                foreach (var (name, value) in record.Headers)
                {
                    json.WriteStartObject();
                    json.WriteString("name", name);
                    WriteBytes(json, "value", value);
                    json.WriteEndObject();
                }

                json.WriteEndArray();
            }

            json.WriteEndObject();
        }

        output.Write("\n"u8);
    }

    private static void WriteBytes(Utf8JsonWriter json, string name, byte[]? bytes)
    {
        if (bytes is null)
        {
            json.WriteNull(name);
        }
        else if (System.Text.Unicode.Utf8.IsValid(bytes))
        {
            json.WriteString(name, bytes);
        }
        else
        {
            json.WriteBase64String(name + Base64, bytes);
        }
    }
}
