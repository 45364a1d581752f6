using System.Text;

namespace Barnabas.Schemas.Protobuf;

/// <summary>Formats a valid file as .proto text. The parsing thread owns it.</summary>
internal sealed class ProtoPrinter(ProtoFile file, bool normalize, bool isCompact = false)
{
    private readonly StringBuilder _text = new();
    private int _depth;

    public string Print()
    {
        WriteLine(
            file.Syntax == ProtoSyntax.Edition2023 ? "edition = \"2023\";" : $"syntax = \"{file.Syntax.ToString().ToLowerInvariant()}\";"
        );
        if (file.Name.Length > 0)
        {
            WriteLine($"package {file.Name};");
        }

        foreach (var import in Sort(file.Imports, import => import.Path))
        {
            WriteLine($"{$"import {import.Modifier}".TrimEnd()} {StringLiteral.Quote(import.Path)};");
        }

        WriteOptions(file);
        WriteMembers(file);
        foreach (var service in Sort(file.Services, service => service.Name))
        {
            Open($"service {service.Name}", service);
            Sort(service.Methods, method => method.Name).ForEach(WriteMethod);
            Close();
        }

        return _text.ToString();
    }

    private List<T> Sort<T>(List<T> items, Func<T, string> key) =>
        normalize && items.Count > 1 ? [.. items.OrderBy(key, StringComparer.Ordinal)] : items;

    private void WriteLine(string line)
    {
        _text.Append(' ', 2 * _depth).Append(line).Append('\n');
        ProtoLimits.CheckTextLength(_text.Length, default);
    }

    private void Open(string header, ProtoNode? node)
    {
        WriteLine($"{(_depth == 0 ? "\n" : "")}{header} {{");
        _depth++;
        WriteOptions(node);
    }

    private void Close()
    {
        _depth--;
        WriteLine("}");
    }

    private void WriteOptions(ProtoNode? node) => OptionPrinter.FormatAll(node).ForEach(option => WriteLine($"option {option};"));

    private void WriteMembers(ProtoScope scope)
    {
        if (scope.Members.Count == 0)
        {
            return;
        }

        var layout = new ScopeLayout(scope, normalize, normalize || isCompact);
        foreach (var (message, fields) in layout.Items)
        {
            if (message is not null)
            {
                WriteMessage($"message {message.Name}", message);
            }
            else if (fields is [{ Oneof: null, Extendee: null } field])
            {
                WriteField(field, layout);
            }
            else
            {
                Open(fields[0].Oneof is { } oneof ? $"oneof {oneof.Name}" : $"extend .{fields[0].Extendee!.FullName}", fields[0].Oneof);
                fields.ForEach(each => WriteField(each, layout));
                Close();
            }
        }

        Sort(scope.Enums, type => type.Name).ForEach(WriteEnum);
    }

    private void WriteMessage(string header, ProtoMessage message)
    {
        Open(header, message);
        WriteReserved(message.Reserved, ProtoLimits.MaxFieldNumber);
        foreach (var range in message.ExtensionRanges)
        {
            WriteLine(
                $"extensions {FormatRange(range.First, range.Last, ProtoLimits.MaxFieldNumber)}{OptionPrinter.FormatBracketed(range)};"
            );
        }

        WriteMembers(message);
        Close();
    }

    private void WriteField(ProtoField field, ScopeLayout layout)
    {
        var label = field.Label == FieldLabel.None ? "" : field.Label.ToString().ToLowerInvariant() + " ";
        var assignment = $"= {field.Number}{OptionPrinter.FormatBracketed(field)}";
        if (field is { Kind: FieldKind.Group, Type: ProtoMessage group })
        {
            WriteMessage($"{label}group {group.Name} {assignment}", group);
        }
        else if (field.Type is ProtoMessage entry && layout.UsesMapSyntax(field))
        {
            WriteLine($"map<{string.Join(", ", entry.Fields.Select(ProtoNames.GetTypeName))}> {field.Name} {assignment};");
        }
        else
        {
            WriteLine($"{label}{ProtoNames.GetTypeName(field)} {field.Name} {assignment};");
        }
    }

    private void WriteEnum(ProtoEnum type)
    {
        Open($"enum {type.Name}", type);
        WriteReserved(type.Reserved, int.MaxValue);

        // The first value is the default.
        foreach (var value in normalize ? type.Values.Skip(1).OrderBy(value => value.Number).Prepend(type.Values[0]) : type.Values)
        {
            WriteLine($"{value.Name} = {value.Number}{OptionPrinter.FormatBracketed(value)};");
        }

        Close();
    }

    private void WriteReserved(Reservations reserved, int max)
    {
        var ranges = normalize ? [.. reserved.Ranges.OrderBy(range => range.First)] : reserved.Ranges;
        for (var i = 0; i < ranges.Count; i++)
        {
            var first = ranges[i].First;
            while (normalize && i + 1 < ranges.Count && ranges[i + 1].First == ranges[i].Last + 1)
            {
                i++;
            }

            WriteLine($"reserved {FormatRange(first, ranges[i].Last, max)};");
        }

        foreach (var name in Sort(reserved.Names, name => name))
        {
            WriteLine($"reserved {(file.Syntax == ProtoSyntax.Edition2023 ? name : StringLiteral.Quote(name))};");
        }
    }

    private static string FormatRange(int first, int last, int max) =>
        first == last ? $"{first}" : $"{first} to {(last == max ? "max" : last)}";

    private void WriteMethod(ProtoMethod method)
    {
        var header = $"rpc {method.Name}({Format(method.Input)}) returns ({Format(method.Output)})";
        if (method is { Options: [], UndefinedOptions: [] })
        {
            WriteLine(header + ";");
            return;
        }

        Open(header, method);
        Close();

        static string Format((bool IsStream, string Type) parameter) => (parameter.IsStream ? "stream " : "") + parameter.Type;
    }
}
