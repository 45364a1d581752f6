using System.Text;

namespace Barnabas.Base.Text;

/// <summary>
/// A <c>${provider:path:key}</c> placeholder, in which the path is optional. <paramref name="Text"/> is the complete placeholder.
/// </summary>
public readonly record struct Placeholder(string Text, string Provider, string Path, string Key);

/// <summary>Finds and replaces placeholders, using Kafka's syntax. Stateless.</summary>
public static class Placeholders
{
    /// <summary>Returns whether a value contains a placeholder.</summary>
    public static bool HasAny(string value) => value.Contains("${", StringComparison.Ordinal) && Next(value, 0).Length > 0;

    /// <summary>Replaces each placeholder with the result of <paramref name="resolve"/>. Replacements are not scanned again.</summary>
    public static string Replace(string value, Func<Placeholder, string> resolve)
    {
        var filled = new StringBuilder(value.Length);
        var from = 0;
        while (Next(value, from) is { Length: > 0 } found)
        {
            filled.Append(value, from, found.Start - from).Append(resolve(Read(value.Substring(found.Start, found.Length))));
            from = found.Start + found.Length;
        }

        return filled.Append(value, from, value.Length - from).ToString();
    }

    /// <summary>Returns the first <c>${…}</c> that remains after resolution, even if it is not closed, or null.</summary>
    public static string? FindUnresolved(string value)
    {
        var start = value.IndexOf("${", StringComparison.Ordinal);
        var end = start < 0 ? -1 : value.IndexOf('}', start);
        return start < 0 ? null
            : end < 0 ? value[start..]
            : value[start..(end + 1)];
    }

    private static (int Start, int Length) Next(string value, int from)
    {
        while (value.IndexOf("${", from, StringComparison.Ordinal) is >= 0 and var start)
        {
            var end = value.IndexOf('}', start);
            if (end < 0)
            {
                break;
            }

            if (value.AsSpan(start, end - start).Contains(':'))
            {
                return (start, end + 1 - start);
            }

            from = end;
        }

        return default;
    }

    private static Placeholder Read(string text)
    {
        var inner = text[2..^1];
        var first = inner.IndexOf(':');
        var second = inner.IndexOf(':', first + 1);
        return second < 0
            ? new Placeholder(text, inner[..first], "", inner[(first + 1)..])
            : new Placeholder(text, inner[..first], inner[(first + 1)..second], inner[(second + 1)..]);
    }
}
