using System.Globalization;

namespace Barnabas.Client.Options;

/// <summary>A configuration key and its unparsed value. Immutable.</summary>
internal readonly record struct KeyText(string Key, string Text)
{
    /// <summary>Parses an integer within a range.</summary>
    public int Int(int least, int most = int.MaxValue) => (int)Long(least, most);

    /// <inheritdoc cref="Int"/>
    public long Long(long least, long most = long.MaxValue) =>
        long.TryParse(Text.Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) && number >= least && number <= most
            ? number
            : throw Wrong($"a whole number from {least} to {most}");

    /// <summary>
    /// Parses milliseconds, which the Java client reads as a 64-bit number. Values above about 24 days count as unlimited.
    /// </summary>
    public int Milliseconds(int least) => (int)Math.Min(Long(least), int.MaxValue);

    /// <summary>Whether the value is empty or one of these, ignoring case.</summary>
    public bool IsOneOf(params string[] values) => Text.Length == 0 || values.Contains(Text, StringComparer.OrdinalIgnoreCase);

    /// <summary>Splits a comma-separated list.</summary>
    public string[] List() => Text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Parses a number that may have a fraction, as librdkafka's durations do.</summary>
    public double Number(double least, double most) =>
        double.TryParse(Text.Trim(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && number >= least && number <= most
            ? number
            : throw Wrong($"a number from {least} to {most}");

    public bool Bool() => bool.TryParse(Text.Trim(), out var flag) ? flag : throw Wrong("true or false");

    /// <summary>Maps one of several words to its meaning, ignoring case.</summary>
    public T OneOf<T>(params ReadOnlySpan<(string Word, T Meaning)> words)
    {
        foreach (var (word, meaning) in words)
        {
            if (word.Equals(Text.Trim(), StringComparison.OrdinalIgnoreCase))
            {
                return meaning;
            }
        }

        var all = new List<string>();
        foreach (var (word, _) in words)
        {
            all.Add(word.Length > 0 ? word : "an empty value");
        }

        throw Wrong($"one of {string.Join(", ", all)}");
    }

    private ArgumentException Wrong(string wanted) => new($"{Key}: '{Text}' is not {wanted}");
}
