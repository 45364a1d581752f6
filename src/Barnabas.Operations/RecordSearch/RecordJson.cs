using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Barnabas.Client;
using Barnabas.Client.Reading;

namespace Barnabas.Operations.RecordSearch;

/// <summary>
/// Writes records as JSON lines. Bytes that are not UTF-8 are written as Base64, in a field with the suffix <c>Base64</c>. Stateless.
/// </summary>
internal static class RecordJson
{
    /// <summary>The suffix of the name of a field in base64.</summary>
    public const string Base64 = "Base64";

    /// <summary>The JSON property that marks aborted records and records of open transactions in a log dump.</summary>
    public const string Transaction = "transaction";

    /// <summary>The JSON property that has the type of a schedule topic's progress record in a log dump.</summary>
    public const string Journal = "journal";

    /// <summary>Leaves text that is not ASCII readable.</summary>
    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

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

            WriteContent(json, record.Key, record.Value, record.Headers);
            json.WriteEndObject();
        }

        output.Write("\n"u8);
    }

    /// <summary>Writes the fields for the key, the value and the headers.</summary>
    public static void WriteContent(Utf8JsonWriter json, byte[]? key, byte[]? value, IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        WriteBytes(json, "key", key);
        WriteBytes(json, "value", value);
        if (headers.Count > 0)
        {
            json.WriteStartArray("headers");
            foreach (var header in headers)
            {
                json.WriteStartObject();
                json.WriteString("name", header.Key);
                WriteBytes(json, "value", header.Value);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }
    }

    /// <summary>Writes a field as text, as Base64 or as null.</summary>
    public static void WriteBytes(Utf8JsonWriter json, string name, byte[]? bytes)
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
