using System.Globalization;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Barnabas.App.Commands.Declarations.Files;

/// <summary>The keys of a mapping to write, in order. A null value omits its key. Owned by one call.</summary>
internal sealed class YamlMapping : OrderedDictionary<string, object?>
{
    /// <summary>Returns the values sorted by key, or null if there are none.</summary>
    public static YamlMapping? From<T>(IEnumerable<KeyValuePair<string, T>> values)
    {
        YamlMapping mapping = [];
        foreach (var (key, value) in values.OrderBy(pair => pair.Key, StringComparer.Ordinal))
        {
            mapping[key] = value;
        }

        return mapping.Count > 0 ? mapping : null;
    }
}

/// <summary>Writes mappings, lists, strings and numbers with YamlDotNet's emitter. Stateless.</summary>
internal static class YamlWriter
{
    private static readonly string[] Keywords = ["null", "true", "false", "yes", "no", "on", "off", "y", "n"];

    public static string Write(YamlMapping document)
    {
        using var text = new StringWriter(CultureInfo.InvariantCulture);
        var emitter = new Emitter(text, EmitterSettings.Default.WithIndentedSequences().WithNewLine("\n"));
        emitter.Emit(new StreamStart());
        emitter.Emit(new DocumentStart());
        Write(emitter, document);
        emitter.Emit(new DocumentEnd(isImplicit: true));
        emitter.Emit(new StreamEnd());
        return text.ToString();
    }

    private static void Write(Emitter emitter, object value)
    {
        switch (value)
        {
            case YamlMapping mapping:
                emitter.Emit(new MappingStart());
                foreach (var (key, field) in mapping.Where(pair => pair.Value is not null))
                {
                    Write(emitter, key);
                    Write(emitter, field!);
                }

                emitter.Emit(new MappingEnd());
                break;
            case IEnumerable<object> items:
                emitter.Emit(
                    new SequenceStart(default, default, true, items is IEnumerable<string> ? SequenceStyle.Flow : SequenceStyle.Block)
                );
                foreach (var item in items)
                {
                    Write(emitter, item);
                }

                emitter.Emit(new SequenceEnd());
                break;
            case string text:
                emitter.Emit(new Scalar(default, default, text, IsWord(text) ? ScalarStyle.Any : ScalarStyle.DoubleQuoted, true, true));
                break;
            default:
                emitter.Emit(new Scalar(value is true ? "true" : Convert.ToString(value, CultureInfo.InvariantCulture)!));
                break;
        }
    }

    // Other strings are quoted, so that no other program, such as Helm, takes them for numbers, dates or booleans.
    private static bool IsWord(string text) =>
        text is [var first, ..]
        && char.IsAsciiLetter(first)
        && text.All(character => char.IsBetween(character, '!', '~'))
        && !Keywords.Contains(text, StringComparer.OrdinalIgnoreCase);
}
