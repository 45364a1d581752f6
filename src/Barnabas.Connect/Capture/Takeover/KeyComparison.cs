using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>Decides whether the capture, with the schema of an existing key, would write that key's bytes. Immutable.</summary>
/// <param name="output">The settings.</param>
/// <param name="schema">The schema that the capture derives from the table.</param>
/// <param name="fields">The key's columns.</param>
/// <param name="isScalar">True for the key of an outbox event, which is the value of one column.</param>
internal sealed class KeyComparison(OutputSettings output, RecordSchema schema, Field[] fields, bool isScalar)
{
    private readonly DeclaredType _type = DeclaredType.From(schema, output.KeyEncoding);

    /// <summary>Returns the differences, none of which shows a value.</summary>
    public List<string> Compare(RecordPart key)
    {
        if (output.KeyEncoding == RecordEncoding.String && isScalar)
        {
            // Unquoted text can be valid JSON, and an application's bytes can be anything.
            var isEncoded =
                key.Encoding is RecordEncoding.Avro or RecordEncoding.JsonWithSchema || key.Payload.ValueKind == JsonValueKind.String;
            return isEncoded && schema.Root.Type != ConnectType.Bytes ? [key.CompareEncoding("key", output.KeyEncoding)!] : [];
        }

        if (key.CompareEncoding("key", output.KeyEncoding) is { } encoding)
        {
            return [encoding];
        }

        if (key.Encoding == RecordEncoding.String)
        {
            return CompareText(Encoding.UTF8.GetString(key.Bytes));
        }

        if (!isScalar && !key.FieldNames.SequenceEqual(_type.FieldNames))
        {
            return [$"they have the fields ({string.Join(", ", key.FieldNames)}), but {DescribeFields()}"];
        }

        List<string> differences = [.. fields.Select((_, index) => CompareField(key, index)).OfType<string>()];
        var isSame =
            differences.Count > 0 || (key.Type?.Describes(_type) != false && (key.Encoding == RecordEncoding.Avro || HasSameText(key)));
        return isSame ? differences : ["the capture would encode the same fields with other bytes"];
    }

    private static void Rewrite(JsonDataWriter writer, JsonElement value, ConnectSchema type, bool isField = false)
    {
        if (value.ValueKind == JsonValueKind.Object && !isField)
        {
            writer.BeginStruct(type);
            Array.ForEach(type.Fields, field => Rewrite(writer, value.Find(field.Name), writer.BeginField(field), isField: true));
            writer.EndStruct();
        }
        else if (value.ValueKind == JsonValueKind.Number && type.Type is ConnectType.Float or ConnectType.Double)
        {
            writer.WriteFloat(type, value.GetDouble(), isSingle: type.Type == ConnectType.Float);
        }
        else if (value.ValueKind == JsonValueKind.String)
        {
            writer.WriteStringOrNull(type, value.GetString());
        }
        else
        {
            writer.Buffer.WriteUtf8(value.HasValue() ? value.GetRawText() : "null");
        }
    }

    private bool HasSameText(RecordPart key)
    {
        var writer = new JsonDataWriter(hasSchema: key.SchemaText is not null);
        writer.Buffer.WriteSpan(key.SchemaText is null ? [] : RecordSchema.CreateJsonPrefix(key.SchemaText));
        Rewrite(writer, key.Payload, schema.Root);
        return writer.End().Span.SequenceEqual(key.Bytes);
    }

    private string DescribeFields() => $"would have ({string.Join(", ", _type.FieldNames)}) (check message.key.columns)";

    private string? CompareField(RecordPart key, int index)
    {
        var (name, written) = isScalar ? ("", _type) : _type.Fields[index];
        if ((isScalar ? key.Type : key.Type?.Find(name)) is { } existing && !existing.Describes(written))
        {
            return $"{existing}" == $"{written}"
                ? $"{fields[index].Column.Name} would differ in whether it is optional or has a default"
                : ColumnDifference.Describe(fields[index].Column.Name, fields[index], $"{existing}", $"{written}");
        }

        return CompareValue(isScalar ? key.Payload : key.Payload.Find(name), index);
    }

    private string? CompareValue(JsonElement value, int index)
    {
        var (field, text) = (fields[index], $"{value}");
        var (type, written) = isScalar ? (schema.Root, _type) : (schema.Root.Fields[index].Schema, _type.Fields[index].Type);
        if (PlainValues.FindMismatch(value, type, field.Column) is { } existing)
        {
            return ColumnDifference.Describe(field.Column.Name, field, existing, $"{written}");
        }

        var digits = text.Contains('.') ? text.Length - text.IndexOf('.') - 2 : 0;
        return field.Column switch
        {
            { Type: ColumnType.Timestamp, Scale: var scale } when text.EndsWith('Z') && digits != (scale ?? 6) =>
                $"{field.Column.Name} has {digits} fractional digits, but would have {scale ?? 6}",
            { Type: ColumnType.Integer, IsUnsigned: true } when text.StartsWith('-') && output.UnsignedBigints != UnsignedHandling.Long =>
                ColumnDifference.Describe(field.Column.Name, field, "negative", "positive"),
            _ => null,
        };
    }

    /// <summary>Compares a key such as <c>Struct{id=1}</c>, which omits the fields that are null.</summary>
    private List<string> CompareText(string text)
    {
        var parts = schema.Root.Fields.Select(field => $"(?:,?{Regex.Escape(field.Name)}=(.*?)){(field.Schema.IsOptional ? "?" : "")}");
        var match = Regex.Match(text, $@"\AStruct\{{{string.Concat(parts)}\}}\z", RegexOptions.Singleline | RegexOptions.NonBacktracking);
        if (!match.Success)
        {
            return [$"they have other fields, and the capture's keys {DescribeFields()}"];
        }

        string? CompareGroup(ConnectField field, int index)
        {
            var value = match.Groups[index + 1].Value;
            var json = field.Schema.Type is ConnectType.String or ConnectType.Bytes
                ? default
                : JsonAccess.Parse(Encoding.UTF8.GetBytes(value));

            // These values have another text than in JSON.
            return field.Schema is { Name: ConnectSchema.DecimalName } or { Type: ConnectType.Struct or ConnectType.Array }
                ? null
                : CompareValue(json.HasValue() ? json : JsonAccess.Parse(Encoding.UTF8.GetBytes(JsonText.Quote(value))), index);
        }

        return [.. schema.Root.Fields.Select(CompareGroup).OfType<string>()];
    }
}
