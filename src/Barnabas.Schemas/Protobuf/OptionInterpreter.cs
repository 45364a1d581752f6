namespace Barnabas.Schemas.Protobuf;

/// <summary>
/// Converts options between text and the binary format. Text passes through the binary format, so that all spellings of an option give the
/// same result as a descriptor. The parsing thread owns it.
/// </summary>
internal sealed class OptionInterpreter(SymbolTable symbols, ProtoFile descriptorFile, bool allowsUndefined)
{
    // Lists, packed values and extension ranges repeat long names without repeating them in the input.
    private int _encodedLength;
    private int _decodedLength;

    public void Encode(ProtoNode node)
    {
        if (node.Options.Count > 0 || !node.EncodedOptions.IsEmpty)
        {
            node.EncodedOptions = Encode(node, GetOptionsType(node), node.Options, 1);
        }
    }

    public void Canonicalize(ProtoNode node)
    {
        if (node.EncodedOptions.IsEmpty)
        {
            if (allowsUndefined && node.Options.Count > 0)
            {
                SeparateUndefined(node);
            }

            Encode(node);
        }

        if (!node.EncodedOptions.IsEmpty)
        {
            node.Options = Decode(node, GetOptionsType(node), WireFormat.Read(node.EncodedOptions), 1);
            node.Features = ProtoNode.FindOption(node.Options, "features")?.Fields?.FindAll(feature => !feature.IsExtension);
            node.Require(ProtoNode.FindOption(node.Options, "uninterpreted_option") is null, "uninterpreted options are not supported");
        }
    }

    private static void RequireValues(ProtoOption option)
    {
        option.Fields?.ForEach(RequireValues);
        option.Scalar.Position.Require(
            option.Fields is not null || option.Scalar.Bytes is not null || option.Scalar.Text.Any(ProtoNames.IsNameCharacter),
            $"option '{option.Name}' needs a value"
        );
    }

    private void SeparateUndefined(ProtoNode node)
    {
        // A feature can change the encoding, so it must be known.
        var isDefined = node
            .Options.GroupBy(option => option.Source)
            .ToLookup(values =>
                values.All(each => each is { Name: "features", IsExtension: false } || IsDefined(node, GetOptionsType(node), each, 1))
            );
        foreach (var values in isDefined[false])
        {
            ProtoLimits.CheckTextLength(_encodedLength += values.Key.Length, node.Position);
            values.ToList().ForEach(RequireValues);
        }

        node.Options = [.. isDefined[true].SelectMany(values => values)];
        node.UndefinedOptions = [.. isDefined[false].Select(values => OptionPrinter.FormatSource(values.Key))];
    }

    private bool IsDefined(ProtoNode node, ProtoMessage type, ProtoOption option, int depth) =>
        FindField(node, type, option, depth) is { } field
        && (
            field.Type is not ProtoMessage message || option.Fields?.TrueForAll(each => IsDefined(node, message, each, depth + 1)) != false
        );

    private ProtoMessage GetOptionsType(ProtoNode node)
    {
        var name = node switch
        {
            ProtoFile => "FileOptions",
            ProtoMessage => "MessageOptions",
            ProtoField => "FieldOptions",
            ProtoOneof => "OneofOptions",
            ProtoRange => "ExtensionRangeOptions",
            ProtoEnum => "EnumOptions",
            ProtoEnumValue => "EnumValueOptions",
            ProtoService => "ServiceOptions",
            _ => "MethodOptions",
        };
        return (ProtoMessage)descriptorFile.Members[name];
    }

    private ProtoField? FindField(ProtoNode node, ProtoMessage type, ProtoOption option, int depth)
    {
        if (option.IsExtension)
        {
            // Inside a value, the syntax has no leading dot for a fully qualified name. Elsewhere, Confluent's registry accepts such a
            // name without the dot even if an inner scope hides it, as the package io.confluent hides confluent.
            var (absolute, relative) = (FindExtension("." + option.Name), FindExtension(option.Name));
            return depth > 1 ? absolute ?? relative : relative ?? absolute;
        }

        var member = type.Members.GetValueOrDefault(option.Name);
        member = member is ProtoMessage ? type.Members.GetValueOrDefault(option.Name.ToLowerInvariant()) : member;
        return member is ProtoField { Extendee: null } field ? field : null;

        ProtoField? FindExtension(string name) =>
            symbols.Find(name, node, isType: false) is ProtoField found && symbols.FindExtension(type, found.Number) == found
                ? found
                : null;
    }

    private byte[] Encode(ProtoNode node, ProtoMessage type, List<ProtoOption> options, int depth)
    {
        List<byte> bytes = [];
        foreach (var option in options)
        {
            var position = option.Scalar.Position;
            ProtoLimits.CheckTextLength(_encodedLength += GetMinLength(option), position);
            var field = FindField(node, type, option, depth)
                ?? throw position.CreateError($"option '{option.Name}' is unknown in '{type.FullName}'; import its definition");
            var value = (field.Type, option.Fields) switch
            {
                (ProtoMessage message, { } fields) => new(
                    field.Number,
                    field.IsDelimited ? WireType.StartGroup : WireType.Bytes,
                    0,
                    Encode(node, message, fields, depth + 1)
                ),
                (not ProtoMessage, null) => ScalarValue.Encode(field, option.Scalar),
                _ => throw position.CreateError($"option '{option.Name}' needs a value of type {ProtoNames.GetTypeName(field)}"),
            };
            WireFormat.Write(bytes, value);
        }

        return [.. bytes];
    }

    private List<ProtoOption> Decode(ProtoNode node, ProtoMessage type, IEnumerable<WireField> encoded, int depth)
    {
        List<ProtoOption> options = [];
        foreach (var values in encoded.GroupBy(value => value.Number, NumberComparer.Instance).OrderBy(values => values.Key))
        {
            ProtoLimits.CheckDepth(depth, node.Position);
            var field = type.FieldsByNumber.GetValueOrDefault(values.Key) ?? symbols.FindExtension(type, values.Key);
            if (field is null)
            {
                // A text cannot express an option without a name.
                node.Require(
                    allowsUndefined && type.Name != "FeatureSet",
                    $"option number {values.Key} is unknown in '{type.FullName}'; import its definition"
                );
                continue;
            }

            var start = options.Count;
            foreach (var option in DecodeField(node, field, values, depth))
            {
                ProtoLimits.CheckTextLength(_decodedLength += GetMinLength(option), node.Position);
                options.Add(
                    field.IsRepeated || options.Count == start ? option : throw node.CreateError($"option '{option.Name}' is set twice")
                );
            }
        }

        return options;
    }

    private IEnumerable<ProtoOption> DecodeField(ProtoNode node, ProtoField field, IEnumerable<WireField> values, int depth)
    {
        var name = field switch
        {
            { Extendee: null, Kind: FieldKind.Group } => field.Type!.Name,
            { Extendee: null } => field.Name,
            _ => depth > 1 || symbols.Find(field.FullName, node, isType: false) == field ? field.FullName : "." + field.FullName,
        };
        var option = new ProtoOption(name, field.Extendee is not null, new(""));
        WireFormat.Require(field.IsPackable || values.All(value => value.Type is WireType.Bytes or WireType.StartGroup));
        if (field.Type is ProtoMessage message)
        {
            var parts = values.Select(value => WireFormat.Read(value.Bytes));
            var items = field.IsRepeated ? parts : [parts.SelectMany(part => part)];
            return items.Select(item => option with { Fields = Decode(node, message, item, depth + 1) });
        }

        var scalars = field.IsPackable ? values.SelectMany(value => WireFormat.Unpack(value, WireFormat.GetWireType(field.Kind))) : values;
        return scalars.Select(value => option with { Scalar = ScalarValue.Decode(field, value) });
    }

    private static int GetMinLength(ProtoOption option) =>
        option.Name.Length + 2 + (option.Scalar.Bytes?.Length ?? option.Scalar.Text.Length);
}
