namespace Barnabas.Schemas.Protobuf;

/// <summary>Parses options without resolving their names. The parsing thread owns it.</summary>
internal sealed class OptionParser(Tokenizer tokens)
{
    /// <summary>Reads an option statement or an empty statement, if one follows.</summary>
    public bool AcceptStatement(ProtoNode node)
    {
        if (!tokens.Accept("option"))
        {
            return tokens.Accept(";");
        }

        node.Options.AddRange(ReadAssignment());
        tokens.Expect(";");
        return true;
    }

    public List<ProtoOption> ReadBracketed()
    {
        List<ProtoOption> options = [];
        if (tokens.Accept("["))
        {
            do
            {
                options.AddRange(ReadAssignment());
            } while (tokens.Accept(","));
            tokens.Expect("]");
        }

        return options;
    }

    private List<ProtoOption> ReadAssignment()
    {
        var start = tokens.Remainder;
        return ReadAssignment(1).ConvertAll(option => option with { Source = start[..^tokens.Remainder.Length] });
    }

    private List<ProtoOption> ReadAssignment(int depth)
    {
        var option = ReadName("(", ")", depth);
        if (tokens.Accept("."))
        {
            return [option with { Fields = ReadAssignment(depth + 1) }];
        }

        tokens.Expect("=");

        // protoc allows a list only inside braces, but other registries allow it here too.
        return ReadValues(option, depth);
    }

    private ProtoOption ReadName(string open, string close, int depth)
    {
        var start = new Token("", tokens.Position);
        ProtoLimits.CheckDepth(depth, start.Position);
        if (!tokens.Accept(open))
        {
            return new(tokens.ReadIdentifier(), false, start);
        }

        var name = tokens.ReadQualifiedName();
        tokens.Position.Require(tokens.Current.Text != "/", "an expanded Any value is not supported; set type_url and value");
        tokens.Expect(close);
        return new(name, true, start);
    }

    private List<ProtoOption> ReadValues(ProtoOption option, int depth)
    {
        if (!tokens.Accept("["))
        {
            return [ReadValue(option, depth)];
        }

        List<ProtoOption> values = [];
        if (!tokens.Accept("]"))
        {
            do
            {
                values.Add(ReadValue(option, depth));
            } while (tokens.Accept(","));
            tokens.Expect("]");
        }

        return values;
    }

    private ProtoOption ReadValue(ProtoOption option, int depth)
    {
        if (tokens.Current.Text is not ("{" or "<"))
        {
            return option with { Scalar = tokens.ReadScalar() };
        }

        var close = tokens.Read().Text == "{" ? "}" : ">";
        List<ProtoOption> fields = [];
        while (!tokens.Accept(close))
        {
            var field = ReadName("[", "]", depth + 1);
            tokens.Accept(":");
            fields.AddRange(ReadValues(field, depth + 1));
            _ = tokens.Accept(",") || tokens.Accept(";");
        }

        return option with
        {
            Fields = fields,
        };
    }
}
