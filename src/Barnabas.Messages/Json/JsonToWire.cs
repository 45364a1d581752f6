using System.Globalization;
using System.Text.Json;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages.Schemas;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages.Json;

/// <summary>Encodes JSON as message bytes by following the schema.</summary>
internal static class JsonToWire
{
    public static void WriteStruct(ByteWriter w, StructSchema schema, JsonElement json, short v, bool f)
    {
        CheckNames(schema, json, v);
        foreach (var field in schema.Fields)
        {
            if (field.Versions.Contains(v) && !field.Tagged.Contains(v))
            {
                WriteField(w, field, GetProperty(json, field), v, f, isTagged: false);
            }
        }

        if (f)
        {
            WriteTags(w, schema, json, v);
        }
    }

    private static void CheckNames(StructSchema schema, JsonElement json, short v)
    {
        if (json.ValueKind == JsonValueKind.Undefined)
        {
            return;
        }

        foreach (var property in json.EnumerateObject())
        {
            var field = schema.Fields.Find(field => field.Name == property.Name);
            if (field is null && property.Name != MessageJson.UnknownTags)
            {
                throw new JsonException($"{schema.Name} has no field {property.Name}");
            }

            if (field is { IsIgnorable: false } && !field.Versions.Contains(v))
            {
                throw new JsonException($"{schema.Name}.{field.Name} is not in version {v}");
            }
        }
    }

    private static JsonElement GetProperty(JsonElement json, FieldSchema field) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(field.Name, out var element) ? element : default;

    private static void WriteTags(ByteWriter w, StructSchema schema, JsonElement json, short v)
    {
        var tags = new SortedDictionary<uint, byte[]>();
        using var bytes = new ByteWriter();
        foreach (var field in schema.Fields)
        {
            if (field.Tagged.Contains(v) && GetProperty(json, field) is { ValueKind: not JsonValueKind.Undefined } element)
            {
                bytes.Reset();
                WriteField(bytes, field, element, v, f: true, isTagged: true);
                var value = bytes.Written.ToArray();
                bytes.Reset();
                WriteField(bytes, field, default, v, f: true, isTagged: true);
                if (!bytes.Written.SequenceEqual(value))
                {
                    tags.Add((uint)field.Tag, value);
                }
            }
        }

        if (json.ValueKind == JsonValueKind.Object && json.TryGetProperty(MessageJson.UnknownTags, out var unknown))
        {
            foreach (var item in unknown.EnumerateArray())
            {
                tags[item.GetProperty("tag").GetUInt32()] = item.GetProperty("data").GetBytesFromBase64();
            }
        }

        w.WriteUVarInt((uint)tags.Count);
        foreach (var (tag, value) in tags)
        {
            w.WriteUVarInt(tag);
            w.WriteUVarInt((uint)value.Length);
            w.WriteSpan(value);
        }
    }

    /// <summary>Writes a field. If the JSON element is undefined, writes the field's default value.</summary>
    private static void WriteField(ByteWriter w, FieldSchema field, JsonElement element, short v, bool f, bool isTagged)
    {
        f = f && !field.IsRigid;
        var nullable = field.Nullable.Contains(v);
        if (element.ValueKind == JsonValueKind.Null || (element.ValueKind == JsonValueKind.Undefined && field.DefaultsToNull))
        {
            WriteNull(w, field, f, nullable, isTagged);
        }
        else if (field.IsArray)
        {
            Codec.WriteCount(w, element.ValueKind == JsonValueKind.Undefined ? 0 : element.GetArrayLength(), f);
            for (var i = 0; element.ValueKind != JsonValueKind.Undefined && i < element.GetArrayLength(); i++)
            {
                WriteValue(w, field, element[i], v, f);
            }
        }
        else
        {
            if (field.Kind == FieldKind.Struct && nullable)
            {
                w.WriteInt8(1);
            }

            WriteValue(w, field, element, v, f);
        }
    }

    private static void WriteNull(ByteWriter w, FieldSchema field, bool f, bool nullable, bool isTagged)
    {
        if (!nullable)
        {
            throw new JsonException($"{field.Name} may not be null in this version");
        }

        if (field.Kind == FieldKind.Struct && !field.IsArray)
        {
            w.WriteInt8(isTagged ? (sbyte)0 : (sbyte)-1);
        }
        else
        {
            Codec.WriteNullLength(w, f, nullable, field.Kind == FieldKind.String && !field.IsArray ? 2 : 4);
        }
    }

    private static void WriteValue(ByteWriter w, FieldSchema field, JsonElement element, short v, bool f)
    {
        var isPresent = element.ValueKind != JsonValueKind.Undefined;
        switch (field.Kind)
        {
            case FieldKind.Struct:
                WriteStruct(w, field.Struct!, element, v, f);
                break;
            case FieldKind.String:
                Codec.WriteString(w, isPresent ? element.GetString()! : field.Default, f);
                break;
            case FieldKind.Bytes or FieldKind.Records:
                Codec.WriteBytes(w, isPresent ? element.GetBytesFromBase64() : [], f);
                break;
            case FieldKind.Uuid:
                w.WriteUuid(
                    !isPresent ? Uuid.Zero
                    : Uuid.TryParse(element.GetString()!, out var id) ? id
                    : throw new JsonException("invalid UUID")
                );
                break;
            case FieldKind.Bool:
                w.WriteBool(isPresent ? element.GetBoolean() : field.Default == "true");
                break;
            case FieldKind.Float64:
                w.WriteFloat64(
                    !isPresent ? GetDefaultNumber(field)
                    : element.ValueKind == JsonValueKind.String ? double.Parse(element.GetString()!, CultureInfo.InvariantCulture)
                    : element.GetDouble()
                );
                break;
            default:
                WriteInteger(w, field.Kind, isPresent ? element.GetInt64() : GetDefaultNumber(field), field.Name);
                break;
        }
    }

    private static long GetDefaultNumber(FieldSchema field) =>
        field.Default.Length == 0 ? 0 : long.Parse(field.Default, CultureInfo.InvariantCulture);

    private static void WriteInteger(ByteWriter w, FieldKind kind, long value, string name)
    {
        try
        {
            switch (kind)
            {
                case FieldKind.Int8:
                    w.WriteInt8(checked((sbyte)value));
                    break;
                case FieldKind.Int16 or FieldKind.Error:
                    w.WriteInt16(checked((short)value));
                    break;
                case FieldKind.UInt16:
                    w.WriteUInt16(checked((ushort)value));
                    break;
                case FieldKind.Int32:
                    w.WriteInt32(checked((int)value));
                    break;
                case FieldKind.UInt32:
                    w.WriteUInt32(checked((uint)value));
                    break;
                default:
                    w.WriteInt64(value);
                    break;
            }
        }
        catch (OverflowException)
        {
            throw new JsonException($"{name}: {value} is out of range for {kind}");
        }
    }
}
