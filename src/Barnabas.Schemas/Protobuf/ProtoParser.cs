namespace Barnabas.Schemas.Protobuf;

/// <summary>Parses a .proto text without resolving its names. The parsing thread owns it.</summary>
/// <remarks>
/// The parser of protobuf-net.Reflection 3.4.40 would change schemas silently: it reads 010 as ten, merges the values of a repeated message
/// in an option, and drops the options of extension ranges. It also needs seconds for 20,000 fields.
/// </remarks>
internal sealed class ProtoParser(Tokenizer tokens)
{
    private readonly OptionParser _options = new(tokens);
    private readonly ProtoFile _file = new();
    private int _depth;

    public ProtoFile ReadFile()
    {
        tokens.Position.Require(!tokens.Current.IsEnd, "the schema is empty");
        if (tokens.Current.Text is "syntax" or "edition")
        {
            var keyword = tokens.Read();
            tokens.Expect("=");
            _file.Syntax = (keyword.Text, tokens.Read().GetString()) switch
            {
                ("syntax", "proto2") => ProtoSyntax.Proto2,
                ("syntax", "proto3") => ProtoSyntax.Proto3,
                ("edition", "2023") => ProtoSyntax.Edition2023,
                var (_, value) => throw keyword.Position.CreateError(
                    $"{keyword} '{value}' is not supported; use proto2, proto3 or edition 2023"
                ),
            };
            tokens.Expect(";");
        }

        while (!tokens.Current.IsEnd)
        {
            var position = tokens.Position;
            if (tokens.Accept("package"))
            {
                position.Require(_file.Name.Length == 0, "the package is declared twice");
                _file.Name = tokens.ReadQualifiedName();
                tokens.Expect(";");
            }
            else if (tokens.Accept("import"))
            {
                var modifier = tokens.Current.Text is "public" or "weak" ? tokens.Read().Text : "";
                _file.Imports.Add(new(tokens.Read().GetString(), modifier, position));
                tokens.Expect(";");
            }
            else if (tokens.Accept("service"))
            {
                var service = new ProtoService { Position = tokens.Position, Name = tokens.ReadIdentifier() };
                _file.Services.Add(service);
                ReadBody(service, () => service.Methods.Add(ReadMethod()));
            }
            else if (!_options.AcceptStatement(_file) && !AcceptDeclaration(_file))
            {
                throw tokens.CreateError("a declaration such as 'message'");
            }
        }

        return _file;
    }

    private void ReadBody(ProtoNode? node, Action readMember)
    {
        tokens.Expect("{");
        while (!tokens.Accept("}"))
        {
            if (node is null || !_options.AcceptStatement(node))
            {
                readMember();
            }
        }
    }

    private bool AcceptDeclaration(ProtoScope scope)
    {
        if (tokens.Accept("message"))
        {
            ReadMessage(scope, new() { Position = tokens.Position, Name = tokens.ReadIdentifier() });
        }
        else if (tokens.Accept("enum"))
        {
            var type = new ProtoEnum { Position = tokens.Position, Name = tokens.ReadIdentifier() };
            scope.Enums.Add(type);
            ReadBody(type, () => ReadEnumMember(type));
        }
        else if (tokens.Accept("extend"))
        {
            var (extendee, count) = (tokens.ReadQualifiedName(), scope.Extensions.Count);
            ReadBody(null, () => scope.Extensions.Add(ReadField(scope, extendee: extendee)));
            tokens.Position.Require(scope.Extensions.Count > count, "an extend block needs a field");
        }
        else
        {
            return false;
        }

        return true;
    }

    private void ReadMessage(ProtoScope scope, ProtoMessage message)
    {
        ProtoLimits.CheckDepth(++_depth, message.Position);
        scope.Messages.Add(message);
        ReadBody(message, () => ReadMessageMember(message));
        _depth--;
    }

    private void ReadMessageMember(ProtoMessage message)
    {
        if (tokens.Accept("oneof"))
        {
            var oneof = new ProtoOneof { Position = tokens.Position, Name = tokens.ReadIdentifier() };
            message.Oneofs.Add(oneof);
            ReadBody(oneof, () => message.Fields.Add(ReadField(message, oneof)));
        }
        else if (tokens.Accept("reserved"))
        {
            ReadReserved(message.Reserved, ProtoLimits.MaxFieldNumber);
        }
        else if (tokens.Accept("extensions"))
        {
            var ranges = ReadRanges(ProtoLimits.MaxFieldNumber);
            var options = _options.ReadBracketed();
            ranges.ForEach(range => range.Options = options);
            message.ExtensionRanges.AddRange(ranges);
            tokens.Expect(";");
        }
        else if (!AcceptDeclaration(message))
        {
            message.Fields.Add(ReadField(message));
        }
    }

    private ProtoField ReadField(ProtoScope scope, ProtoOneof? oneof = null, string? extendee = null)
    {
        var field = new ProtoField
        {
            Position = tokens.Position,
            Oneof = oneof,
            ExtendeeName = extendee,
        };
        if (tokens.Current.Text is "optional" or "required" or "repeated")
        {
            field.Label = Enum.Parse<FieldLabel>(tokens.Read().Text, ignoreCase: true);
        }

        ReadType(field);
        ProtoField[] entry =
            field.TypeName == "map" && tokens.Accept("<") ? [ReadMapType("key", 1, ","), ReadMapType("value", 2, ">")] : [];
        field.Name = tokens.ReadIdentifier();
        tokens.Expect("=");
        field.Number = tokens.ReadInt32();
        field.Options = _options.ReadBracketed();
        field.Default = RemovePseudoOption(field, "default");
        field.CustomJsonName = RemovePseudoOption(field, "json_name")?.GetString();
        if (field.TypeName == "group")
        {
            (field.Kind, field.TypeName, field.Name) = (FieldKind.Group, field.Name, field.Name.ToLowerInvariant());
            ReadMessage(scope, new() { Position = field.Position, Name = field.TypeName });
            return field;
        }

        if (entry.Length > 0)
        {
            scope.Messages.Add(CreateMapEntry(field, entry));
        }

        tokens.Expect(";");
        return field;
    }

    private ProtoMessage CreateMapEntry(ProtoField field, ProtoField[] members)
    {
        ProtoLimits.CheckDepth(_depth + 1, field.Position);
        field.Require(
            field is { Label: FieldLabel.None, Oneof: null, ExtendeeName: null },
            "a map cannot have a label, be in a oneof or be an extension"
        );
        (field.Label, field.TypeName) = (FieldLabel.Repeated, ProtoNames.GetMapEntryName(field.Name));
        var entry = new ProtoMessage
        {
            Position = field.Position,
            Name = field.TypeName,
            IsImplicit = true,
            Options = [new("map_entry", false, new("true"))],
        };
        foreach (var member in members)
        {
            member.Options = field.Options.FindAll(option => option is { Name: "features", IsExtension: false });
            entry.Fields.Add(member);
        }

        return entry;
    }

    private static Token? RemovePseudoOption(ProtoField field, string name)
    {
        var value = ProtoNode.FindOption(field.Options, name)?.Scalar;
        var count = field.Options.RemoveAll(option => !option.IsExtension && option.Name == name);
        return count <= 1 ? value : throw field.CreateError($"option '{name}' is set twice");
    }

    private void ReadType(ProtoField field)
    {
        field.TypeName = tokens.ReadQualifiedName();
        field.Kind = ProtoNames.GetScalarKind(field.TypeName);
    }

    private ProtoField ReadMapType(string name, int number, string end)
    {
        var label = _file.Syntax == ProtoSyntax.Proto2 ? FieldLabel.Optional : FieldLabel.None;
        var field = new ProtoField
        {
            Position = tokens.Position,
            Name = name,
            Number = number,
            Label = label,
        };
        ReadType(field);
        tokens.Expect(end);
        return field;
    }

    private void ReadEnumMember(ProtoEnum type)
    {
        if (tokens.Accept("reserved"))
        {
            ReadReserved(type.Reserved, int.MaxValue);
            return;
        }

        var value = new ProtoEnumValue { Position = tokens.Position, Name = tokens.ReadIdentifier() };
        tokens.Expect("=");
        (value.Number, value.Options) = (tokens.ReadInt32(), _options.ReadBracketed());
        tokens.Expect(";");
        type.Values.Add(value);
    }

    private void ReadReserved(Reservations reserved, int max)
    {
        if (tokens.Current.Bytes is null && !ProtoNames.IsIdentifier(tokens.Current.Text))
        {
            reserved.Ranges.AddRange(ReadRanges(max));
        }
        else
        {
            do
            {
                reserved.Names.Add(_file.Syntax == ProtoSyntax.Edition2023 ? tokens.ReadIdentifier() : tokens.Read().GetString());
            } while (tokens.Accept(","));
        }

        tokens.Expect(";");
    }

    private List<ProtoRange> ReadRanges(int max)
    {
        List<ProtoRange> ranges = [];
        do
        {
            var (position, first) = (tokens.Position, tokens.ReadInt32());
            ranges.Add(
                new()
                {
                    Position = position,
                    First = first,
                    Last = tokens.Accept("to") ? ReadLast() : first,
                }
            );
        } while (tokens.Accept(","));
        return ranges;

        int ReadLast() => tokens.Accept("max") ? max : tokens.ReadInt32();
    }

    private ProtoMethod ReadMethod()
    {
        tokens.Expect("rpc");
        var method = new ProtoMethod
        {
            Position = tokens.Position,
            Name = tokens.ReadIdentifier(),
            Input = ReadParameter(),
        };
        tokens.Expect("returns");
        method.Output = ReadParameter();
        if (!tokens.Accept(";"))
        {
            ReadBody(method, () => throw tokens.CreateError("'option'"));
        }

        return method;
    }

    private (bool, string) ReadParameter()
    {
        tokens.Expect("(");
        var parameter = (tokens.Accept("stream"), tokens.ReadQualifiedName());
        tokens.Expect(")");
        return parameter;
    }
}
