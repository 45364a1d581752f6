using System.Globalization;
using System.Text.Json;

namespace Barnabas.Schemas.Avro;

/// <summary>Prints one schema, with each of the definitions at its first use. The parsing thread owns it.</summary>
internal sealed class AvroPrinter(
    Utf8JsonWriter json,
    IEnumerable<AvroType> definitions,
    Dictionary<AvroName, AvroType> scope,
    bool normalize
)
{
    private readonly HashSet<AvroName> _unwritten = [.. definitions.Select(type => type.Name!)];

    public void WriteType(AvroType type, string enclosing)
    {
        if (type.Union is { } union)
        {
            WriteArray(union.Branches, branch => WriteType(branch, enclosing));
        }
        else if (type.Name is { } name && !_unwritten.Remove(name))
        {
            json.WriteStringValue(FormatReference(name, enclosing));
        }
        else if (type is { Name: null, Item: null, Properties.Count: 0 })
        {
            json.WriteStringValue(type.Keyword);
        }
        else
        {
            WriteObject(type, enclosing);
        }
    }

    private string FormatReference(AvroName name, string enclosing)
    {
        if (name.Namespace == enclosing && AvroType.FindPrimitive(name.Simple) is null)
        {
            return name.Simple;
        }

        var isHidden =
            name.Namespace == "" && scope.TryGetValue(new(enclosing, name.Simple), out var other) && !_unwritten.Contains(other.Name!);
        return isHidden ? $".{name.Simple}" : name.ToString();
    }

    private void WriteObject(AvroType type, string enclosing)
    {
        // Only the definitions from references can nest deeper than the input.
        if (json.CurrentDepth > SchemaLimits.MaxDepth)
        {
            throw new InvalidSchemaException($"with its references, it nests more than {SchemaLimits.MaxDepth} brackets and braces");
        }

        var space = type.Name?.Namespace ?? enclosing;
        json.WriteStartObject();
        json.WriteString("type", type.Keyword);
        WriteOptional("name", type.Name?.Simple);
        WriteOptional("namespace", space == enclosing ? null : space);
        WriteOptional("doc", type.Doc);
        switch (type.Kind)
        {
            case AvroKind.Record:
                json.WritePropertyName("fields");
                WriteArray(type.Fields!.Values, field => WriteField(field, space));
                break;
            case AvroKind.Enum:
                json.WritePropertyName("symbols");
                WriteArray(type.Symbols!.Keys, json.WriteStringValue);
                WriteDefault(type.Default);
                break;
            case AvroKind.Fixed:
                json.WriteNumber("size", type.Size);
                break;
            case AvroKind.Array or AvroKind.Map:
                json.WritePropertyName(type.Kind == AvroKind.Array ? "items" : "values");
                WriteType(type.Item!, space);
                break;
        }

        WriteProperties(type.Properties);
        WriteAliases([.. type.Aliases.Select(alias => alias.Namespace == space ? alias.Simple : $"{alias.Namespace}.{alias.Simple}")]);
        json.WriteEndObject();
    }

    private void WriteField(AvroField field, string enclosing)
    {
        json.WriteStartObject();
        json.WriteString("name", field.Name);
        json.WritePropertyName("type");
        WriteType(field.Type, enclosing);
        WriteOptional("doc", field.Doc);
        WriteDefault(field.Default);
        WriteOptional("order", field.Order);
        WriteAliases(field.Aliases);
        WriteProperties(field.Properties);
        json.WriteEndObject();
    }

    private void WriteDefault(AvroValue? value)
    {
        if (value is not null)
        {
            json.WritePropertyName("default");
            WriteValue(value);
        }
    }

    private void WriteValue(AvroValue value)
    {
        switch (value)
        {
            case { Type.Kind: AvroKind.Float or AvroKind.Double, Real: { } real }:
                // JavaScript prints 1 where Java and .NET print 1.0.
                var text = real.ToString(CultureInfo.InvariantCulture);
                json.WriteRawValue(text.AsSpan().ContainsAny('.', 'E') ? text : $"{text}.0");
                break;
            case { Type: not null, Items: { } items }:
                WriteArray(items, WriteValue);
                break;
            case { Type: not null, Members: { } members }:
                json.WriteStartObject();
                foreach (var (key, member) in members)
                {
                    json.WritePropertyName(key);
                    WriteValue(member);
                }

                json.WriteEndObject();
                break;
            default:
                SchemaDocument.WriteSorted(json, value.Json);
                break;
        }
    }

    private void WriteProperties(IReadOnlyDictionary<string, JsonElement> properties)
    {
        foreach (var (key, value) in properties.OrderBy(pair => pair.Key, StringComparer.Ordinal))
        {
            json.WritePropertyName(key);
            if (normalize)
            {
                SchemaDocument.WriteSorted(json, value);
            }
            else
            {
                // Libraries keep the key order inside a value such as connect.parameters, so applications can depend on it.
                value.WriteTo(json);
            }
        }
    }

    private void WriteAliases(IReadOnlyList<string> aliases)
    {
        if (aliases.Count > 0)
        {
            json.WritePropertyName("aliases");
            WriteArray(aliases.Order(StringComparer.Ordinal), json.WriteStringValue);
        }
    }

    private void WriteOptional(string key, string? value)
    {
        if (value is not null)
        {
            json.WriteString(key, value);
        }
    }

    private void WriteArray<T>(IEnumerable<T> items, Action<T> write)
    {
        json.WriteStartArray();
        foreach (var item in items)
        {
            write(item);
        }

        json.WriteEndArray();
    }
}
