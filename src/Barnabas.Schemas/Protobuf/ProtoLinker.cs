namespace Barnabas.Schemas.Protobuf;

/// <summary>Resolves the imports, types and options of a file, and validates it. Stateless.</summary>
internal static class ProtoLinker
{
    public static ProtoFile Link(
        ProtoFile file,
        IReadOnlyList<ResolvedReference> references,
        ProtoFile descriptorFile,
        bool allowsUndefinedOptions = false
    )
    {
        ResolveImports(file, references);
        file.Require(file.Name.Length == 0 || file.Name.Split('.').All(ProtoNames.IsIdentifier), "the package name is invalid");
        ProtoLimits.CheckDepth(file.Name.AsSpan().Count('.') + 1, file.Position);
        Declare(file, file, file.Name.Length);
        ImportConfluentOptions(file);
        var symbols = new SymbolTable(file);
        foreach (var field in file.Nodes.OfType<ProtoField>())
        {
            ResolveField(field, symbols);
        }

        foreach (var method in file.Nodes.OfType<ProtoMethod>())
        {
            method.Input = (method.Input.IsStream, "." + ResolveMessage(method.Input.Type, method, symbols).FullName);
            method.Output = (method.Output.IsStream, "." + ResolveMessage(method.Output.Type, method, symbols).FullName);
        }

        var options = new OptionInterpreter(symbols, descriptorFile, allowsUndefinedOptions);
        file.Nodes.ForEach(options.Canonicalize);
        foreach (var message in file.Nodes.OfType<ProtoMessage>())
        {
            message.IsMapEntry = message.IsEnabled("map_entry");
        }

        foreach (var field in file.Nodes.OfType<ProtoField>())
        {
            field.IsRequired = field.Label == FieldLabel.Required || field.FindFeature("field_presence") == "LEGACY_REQUIRED";
            var canBeDelimited = field is { Type: ProtoMessage { IsMapEntry: false }, Parent: not ProtoMessage { IsMapEntry: true } };
            field.IsDelimited = field.Kind == FieldKind.Group || (canBeDelimited && field.FindFeature("message_encoding") == "DELIMITED");
        }

        ProtoValidator.Validate(file);
        file.Nodes.ForEach(new OptionInterpreter(symbols, descriptorFile, allowsUndefinedOptions).Encode);
        return file;
    }

    private static void ResolveImports(ProtoFile file, IReadOnlyList<ResolvedReference> references)
    {
        foreach (var (path, _, position) in file.Imports)
        {
            var imported = (references.FirstOrDefault(reference => reference.Name == path)?.Schema as ProtobufSchema)?.File
                ?? BuiltInFiles.Find(path);
            position.Require(imported is not null, $"the import '{path}' is unknown; add a reference with that name");
            position.Require(file.ImportedFiles.TryAdd(path, imported), $"'{path}' is imported twice");
        }
    }

    // The schemas of Kafka Connect's converter use these options without importing them.
    private static void ImportConfluentOptions(ProtoFile file)
    {
        const string Path = "confluent/meta.proto";
        const int Number = 1088;
        var isUsed = file
            .Nodes.DistinctBy(node => node.Options)
            .Any(node =>
                node.Options.Exists(option =>
                    option.IsExtension && option.Name.TrimStart('.').StartsWith("confluent.", StringComparison.Ordinal)
                ) || WireFormat.Read(node.EncodedOptions).Any(option => option.Number == Number)
            );
        var visible = file.ImportedFiles.Values.Append(file).Distinct().SelectMany(each => each.Nodes);
        if (
            isUsed
            && !visible.Any(node => node is ProtoField { ExtendeeName: not null, Number: Number })
            && file.ImportedFiles.TryAdd(Path, BuiltInFiles.Find(Path)!)
        )
        {
            file.Imports.Add(new(Path, "", default));
        }
    }

    private static void Declare(ProtoFile file, ProtoNode node, int nameLength)
    {
        node.Position.Require(nameLength <= ProtoLimits.MaxNameLength, "the qualified name is longer than 512 characters");
        file.Nodes.Add(node);
        var members = (node as ProtoScope)?.Members;
        foreach (var child in node.Children)
        {
            child.Parent = node;
            if (child is not ProtoRange)
            {
                child.Require(ProtoNames.IsIdentifier(child.Name), "the name is not an identifier");
                child.Require((members ??= []).TryAdd(child.Name, child), "the name is already defined in this scope");
            }

            Declare(file, child, nameLength + 1 + child.Name.Length);
        }

        if (node is ProtoMessage message)
        {
            message.ExtensionRanges.Sort((a, b) => a.First.CompareTo(b.First));
        }
        else if (node is ProtoEnum type)
        {
            foreach (var value in type.Values)
            {
                type.NamesByNumber.TryAdd(value.Number, value.Name);
                type.NumbersByName.TryAdd(value.Name, value.Number);
            }
        }
    }

    private static ProtoMessage ResolveMessage(string name, ProtoNode user, SymbolTable symbols) =>
        symbols.Find(name, user, isType: true) as ProtoMessage
        ?? throw user.CreateError($"the message '{name}' is unknown; define or import it");

    private static void ResolveField(ProtoField field, SymbolTable symbols)
    {
        if (field.Number is < 1 or > ProtoLimits.MaxFieldNumber or (>= 19000 and <= 19999))
        {
            throw field.CreateError($"field number {field.Number} is invalid; use 1 to 18999 or 20000 to {ProtoLimits.MaxFieldNumber}");
        }

        if (ProtoNames.IsNamed(field.Kind))
        {
            field.Type = symbols.Find(field.TypeName, field, isType: true);
            field.Kind = (field.Type, field.Kind) switch
            {
                (ProtoMessage, FieldKind.Group) => FieldKind.Group,
                (ProtoMessage, not FieldKind.Enum) => FieldKind.Message,
                (ProtoEnum, FieldKind.Unresolved or FieldKind.Enum) => FieldKind.Enum,
                _ => throw field.CreateError($"the type '{field.TypeName}' is unknown; define or import it"),
            };
        }

        field.Extendee = field.ExtendeeName is null ? null : ResolveMessage(field.ExtendeeName, field, symbols);
        if (
            !(
                field.Extendee is null
                    ? ((ProtoMessage)field.Parent!).FieldsByNumber.TryAdd(field.Number, field)
                    : symbols.TryAddExtension(field)
            )
        )
        {
            throw field.CreateError($"field number {field.Number} is already used");
        }

        if (field.CustomJsonName is not null && field.CustomJsonName == ProtoNames.ToCamelCase(field.Name))
        {
            field.CustomJsonName = null;
        }

        if (field.Default is { } value)
        {
            field.Default = CanonicalizeDefault(field, value);
        }
    }

    private static Token CanonicalizeDefault(ProtoField field, Token value)
    {
        field.Require(!field.IsRepeated && field.Type is not ProtoMessage, "a repeated field or a message cannot have a default");
        if (field.Type is ProtoEnum type)
        {
            return type.NumbersByName.ContainsKey(value.Text)
                ? value
                : throw field.CreateError($"the default '{value}' is not a value of '{type.FullName}'");
        }

        return ScalarValue.Decode(field, ScalarValue.Encode(field, value));
    }
}
