using System.Text;

namespace Barnabas.Schemas.Protobuf;

/// <summary>Formats options as .proto text. Stateless.</summary>
internal static class OptionPrinter
{
    public static string Format(ProtoOption option) => $"{(option.IsExtension ? $"({option.Name})" : option.Name)} = {FormatValue(option)}";

    public static List<string> FormatAll(ProtoNode? node) => node is null ? [] : [.. node.Options.Select(Format), .. node.UndefinedOptions];

    /// <summary>Returns an assignment as it was written, except for its spaces, comments and quotation marks.</summary>
    public static string FormatSource(ReadOnlyMemory<char> source)
    {
        var (tokens, text) = (new Tokenizer(source.ToString()), new StringBuilder());
        for (string? previous = null; !tokens.Current.IsEnd; previous = tokens.Read().Text)
        {
            var isJoined = previous is null or "(" or "[" or "." or "-" || tokens.Current.Text is ")" or "]" or "." or "," or ":" or ";";
            text.Append(isJoined ? "" : " ").Append(tokens.Current.ToString());
        }

        return text.ToString();
    }

    public static string FormatBracketed(ProtoNode node)
    {
        var options = FormatAll(node);
        if (node is ProtoField { CustomJsonName: { } name })
        {
            options.Insert(0, $"json_name = {StringLiteral.Quote(name)}");
        }

        if (node is ProtoField { Default: { } value })
        {
            options.Insert(0, $"default = {value}");
        }

        return options.Count == 0 ? "" : $" [{string.Join(", ", options)}]";
    }

    private static string FormatValue(ProtoOption option) =>
        option.Fields switch
        {
            null => option.Scalar.ToString(),
            [] => "{}",
            var fields => $"{{ {string.Join(", ", fields.GroupBy(FormatName).Select(FormatField))} }}",
        };

    private static string FormatName(ProtoOption field) => field.IsExtension ? $"[{field.Name}]" : field.Name;

    // Repeated values form a list, because protobuf-net, which .NET clients use, merges messages that repeat a field name.
    private static string FormatField(IGrouping<string, ProtoOption> values) =>
        values.Count() == 1
            ? $"{values.Key}: {FormatValue(values.First())}"
            : $"{values.Key}: [{string.Join(", ", values.Select(FormatValue))}]";
}
