using System.Text;

namespace Barnabas.Broker.Config.Loading;

/// <summary>One <c>${provider:path:key}</c> in a value, with a path or without; <paramref name="Text"/> is the whole of it.</summary>
internal readonly record struct Placeholder(string Text, string Provider, string Path, string Key);

/// <summary>Finds the placeholders in a value as Kafka reads them, and fills them in. Stateless.</summary>
internal static class Placeholders
{
    /// <summary>True when there is something to fill in.</summary>
    public static bool HasAny(string value) => value.Contains("${", StringComparison.Ordinal) && Next(value, 0).Length > 0;

    /// <summary>The value with what <paramref name="fill"/> gives in place of each placeholder. What it gives is not looked at again.</summary>
    public static string Fill(string value, Func<Placeholder, string> fill)
    {
        var filled = new StringBuilder(value.Length);
        var from = 0;
        while (Next(value, from) is { Length: > 0 } found)
        {
            filled.Append(value, from, found.Start - from).Append(fill(Read(value.Substring(found.Start, found.Length))));
            from = found.Start + found.Length;
        }

        return filled.Append(value, from, value.Length - from).ToString();
    }

    /// <summary>The first <c>${…}</c> that is left when all is filled in, closed or not; null for none.</summary>
    public static string? Unfilled(string value)
    {
        var start = value.IndexOf("${", StringComparison.Ordinal);
        var end = start < 0 ? -1 : value.IndexOf('}', start);
        return start < 0 ? null : end < 0 ? value[start..] : value[start..(end + 1)];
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
