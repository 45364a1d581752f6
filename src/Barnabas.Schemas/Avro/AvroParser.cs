using System.Text.Json;

namespace Barnabas.Schemas.Avro;

/// <summary>Parses one schema, and adds its named types to the scope. The parsing thread owns it.</summary>
internal sealed class AvroParser(SchemaDocument document, Dictionary<AvroName, AvroType> scope, bool isStored)
{
    private const string NameRule = "start with a letter or '_', and contain only letters, digits and '_'";

    private readonly List<(AvroType Record, AvroField Field)> _fields = [];

    public List<AvroType> Definitions { get; } = [];

    /// <inheritdoc cref="ParsedSchema.SeriousFault"/>
    public InvalidSchemaException? SeriousFault { get; private set; }

    public AvroType Parse()
    {
        var root = ParseType(document.Root, "");

        // Defaults come last, because a default can contain the record that encloses its field.
        var validator = new AvroDefaultValidator(_fields.Select(pair => pair.Field));
        foreach (var (record, field) in _fields)
        {
            if (field.Default is { } value && !validator.Validate(field) && !isStored)
            {
                var problem = validator.IsTooComplex ? "is too complex to validate" : $"does not match the field's type, {field.Type}";
                throw document.CreateError(
                    value.Json,
                    $"the default of '{record.Name}.{field.Name}' {problem}. Change or remove the default"
                );
            }
        }

        return root;
    }

    private AvroType ParseType(JsonElement json, string enclosing) =>
        json.ValueKind switch
        {
            JsonValueKind.String => AvroType.FindPrimitive(json.GetString()!) is { } kind ? new(kind) : ResolveName(json, enclosing),
            JsonValueKind.Array => ParseUnion(json, enclosing),
            JsonValueKind.Object => ParseObject(json, enclosing),
            _ => throw document.CreateError(json, "a type must be a string, an object or an array"),
        };

    private AvroType ResolveName(JsonElement json, string enclosing)
    {
        var name = ReadName(json, enclosing, "a type name");
        return scope.GetValueOrDefault(name)
            ?? scope.GetValueOrDefault(new("", json.GetString()!))
            ?? throw document.CreateError(json, $"the type '{name}' is not defined. Define the type before its use, or add a reference");
    }

    private AvroType ParseUnion(JsonElement json, string enclosing)
    {
        var union = new AvroUnion();
        foreach (var item in json.EnumerateArray())
        {
            var branch = ParseType(item, enclosing);
            if (branch.Kind == AvroKind.Union)
            {
                throw document.CreateError(item, "a union cannot directly contain a union");
            }

            if (!union.TryAdd(branch))
            {
                throw document.CreateError(item, $"the union contains {branch} twice");
            }
        }

        return new(AvroKind.Union) { Union = union };
    }

    private AvroType ParseObject(JsonElement json, string enclosing)
    {
        var attributes = new AvroAttributes(document, json);
        var keyword = attributes.Take("type");
        if (keyword.ValueKind == JsonValueKind.Object && attributes.Remaining.ContainsKey("logicalType"))
        {
            // Apache.Avro for .NET prints a logical type as a wrapper around its fixed type.
            foreach (var property in keyword.EnumerateObject())
            {
                attributes.Remaining[property.Name] = property.Value;
            }

            keyword = attributes.Take("type");
        }

        var kind = ReadString(keyword, "'type'") switch
        {
            "record" or "error" => AvroKind.Record,
            "enum" => AvroKind.Enum,
            "fixed" => AvroKind.Fixed,
            "array" => AvroKind.Array,
            "map" => AvroKind.Map,
            var other => AvroType.FindPrimitive(other),
        };
        if (kind is null)
        {
            return ResolveName(keyword, enclosing);
        }

        var type = new AvroType(kind.Value) { IsError = keyword.ValueEquals("error") };
        ParseContent(type, attributes, enclosing);

        // Libraries omit the standard attributes of other types when they print a schema.
        foreach (var key in (ReadOnlySpan<string>)["name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values"])
        {
            attributes.Remaining.Remove(key);
        }

        if (attributes.Remaining.Count > 0)
        {
            type.Properties = attributes.Remaining;
            type.LogicalType = AvroLogicalType.Find(type);
        }

        return type;
    }

    private void ParseContent(AvroType type, AvroAttributes attributes, string enclosing)
    {
        switch (type.Kind)
        {
            case AvroKind.Record:
                Define(type, attributes, enclosing);
                type.Fields = [];
                foreach (var field in attributes.TakeArray("fields"))
                {
                    AddField(type, field);
                }

                break;
            case AvroKind.Enum:
                Define(type, attributes, enclosing);
                ParseSymbols(type, attributes);
                break;
            case AvroKind.Fixed:
                Define(type, attributes, enclosing);
                var json = attributes.Take("size");
                type.Size =
                    json.ValueKind == JsonValueKind.Number && json.TryGetInt32(out var size) && size >= 0
                        ? size
                        : throw document.CreateError(json, $"the size of {type} must be an integer from 0 to {int.MaxValue}");
                break;
            case AvroKind.Array or AvroKind.Map:
                type.Item = ParseType(attributes.Take(type.Kind == AvroKind.Array ? "items" : "values"), enclosing);
                break;
        }
    }

    private void Define(AvroType type, AvroAttributes attributes, string enclosing)
    {
        var json = attributes.Take("name");
        var space = attributes.TakeOptional("namespace");
        var name = ReadName(json, space is null ? enclosing : ReadString(space.Value, "'namespace'"), "'name'");
        RequireIdentifier(json, name.Simple);
        if (!isStored && name.Namespace != enclosing && name.Namespace != "" && !name.Namespace.Split('.').All(AvroName.IsIdentifier))
        {
            throw document.CreateError(space ?? json, $"each part of the namespace '{name.Namespace}' must {NameRule}");
        }

        if ((name.Namespace == "" && AvroType.FindPrimitive(name.Simple) is not null) || !scope.TryAdd(name, type))
        {
            throw document.CreateError(json, $"the type '{name}' is already defined. Refer to the type by name, or choose another name");
        }

        type.Name = name;
        type.Doc = attributes.TakeDoc();
        type.Aliases = [.. attributes.TakeAliases().Select(alias => ReadName(alias, name.Namespace, "an alias")).Distinct()];
        Definitions.Add(type);
    }

    private void AddField(AvroType record, JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object)
        {
            throw document.CreateError(json, $"a field of {record} must be an object");
        }

        var attributes = new AvroAttributes(document, json);
        var field = new AvroField(
            ReadIdentifier(attributes.Take("name"), "'name'"),
            ParseType(attributes.Take("type"), record.Name!.Namespace),
            attributes.TakeDoc(),
            attributes.Remaining.Remove("default", out var value) ? new(value) : null,
            attributes.TakeOptional("order") is { } order ? ReadOrder(order) : null,
            [.. attributes.TakeAliases().Select(alias => ReadString(alias, "an alias")).Distinct()],
            attributes.Remaining
        );
        attributes.Remaining.TrimExcess();
        if (!record.Fields!.TryAdd(field.Name, field))
        {
            throw document.CreateError(json, $"{record} has the field '{field.Name}' twice");
        }

        _fields.Add((record, field));
    }

    private void ParseSymbols(AvroType type, AvroAttributes attributes)
    {
        type.Symbols = [];
        foreach (var symbol in attributes.TakeArray("symbols"))
        {
            if (!type.Symbols.TryAdd(ReadIdentifier(symbol, "a symbol"), type.Symbols.Count))
            {
                throw document.CreateError(symbol, $"{type} has the symbol '{symbol}' twice");
            }
        }

        if (attributes.TakeOptional("default") is not { } json)
        {
            return;
        }

        type.Default = new(json);
        if (type.Default.Text is { } text && type.Symbols.ContainsKey(text))
        {
            type.Default.Type = type;
        }
        else
        {
            ReportSeriousFault(json, $"the default of {type} must be one of its symbols");
        }
    }

    private string? ReadOrder(JsonElement json) =>
        ReadString(json, "'order'").ToLowerInvariant() switch
        {
            "ascending" => null,
            ("descending" or "ignore") and var order => order,
            _ => throw document.CreateError(json, "'order' must be 'ascending', 'descending' or 'ignore'"),
        };

    private AvroName ReadName(JsonElement json, string enclosing, string role)
    {
        var name = AvroName.Parse(ReadString(json, role), enclosing);
        RequireLength(json, Math.Max(name.Namespace.Length, name.Simple.Length));
        return name;
    }

    private string ReadIdentifier(JsonElement json, string role)
    {
        var text = ReadString(json, role);
        RequireLength(json, text.Length);
        RequireIdentifier(json, text);
        return text;
    }

    private string ReadString(JsonElement json, string role) =>
        json.ValueKind == JsonValueKind.String ? json.GetString()! : throw document.CreateError(json, $"{role} must be a string");

    private void RequireIdentifier(JsonElement json, string text)
    {
        if (!AvroName.IsIdentifier(text))
        {
            ReportSeriousFault(json, $"the name '{text}' must {NameRule}");
        }
    }

    private void ReportSeriousFault(JsonElement json, string problem) =>
        SeriousFault ??= isStored ? document.CreateError(json, problem) : throw document.CreateError(json, problem);

    private void RequireLength(JsonElement json, int length)
    {
        if (length > AvroName.MaxLength)
        {
            throw document.CreateError(json, $"the name or namespace has {length} characters, but the limit is {AvroName.MaxLength}");
        }
    }
}
