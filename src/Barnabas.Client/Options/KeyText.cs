using System.Globalization;

namespace Barnabas.Client.Options;

/// <summary>The value of a key as somebody wrote it. Immutable.</summary>
internal readonly record struct KeyText(string Key, string Text)
{
    /// <summary>A whole number in a range.</summary>
    public int Int(int least, int most = int.MaxValue) => (int)Long(least, most);

    /// <inheritdoc cref="Int"/>
    public long Long(long least, long most = long.MaxValue) =>
        long.TryParse(Text.Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) && number >= least && number <= most
            ? number
            : throw Wrong($"a whole number from {least} to {most}");

    /// <summary>Milliseconds, which Java's client takes as a 64-bit number; 24 days and more count as unlimited.</summary>
    public int Milliseconds(int least) => (int)Math.Min(Long(least), int.MaxValue);

    /// <summary>True when the value is empty or one of these, whatever its case.</summary>
    public bool IsOneOf(params string[] values) => Text.Length == 0 || values.Contains(Text, StringComparer.OrdinalIgnoreCase);

    /// <summary>The items of a list separated by commas.</summary>
    public string[] List() => Text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>A number that may have a fraction, as librdkafka's times do.</summary>
    public double Number(double least, double most) =>
        double.TryParse(Text.Trim(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && number >= least && number <= most
            ? number
            : throw Wrong($"a number from {least} to {most}");

    public bool Bool() => bool.TryParse(Text.Trim(), out var flag) ? flag : throw Wrong("true or false");

    /// <summary>One of several words, whatever their case.</summary>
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
