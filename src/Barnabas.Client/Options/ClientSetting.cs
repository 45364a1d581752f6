using System.Globalization;

namespace Barnabas.Client.Options;

/// <summary>A configuration key and its unparsed value. Immutable.</summary>
internal readonly record struct ClientSetting(string Key, string Text)
{
    /// <summary>Parses an integer within a range.</summary>
    public int Int(int min, int max = int.MaxValue) => (int)Long(min, max);

    /// <inheritdoc cref="Int"/>
    public long Long(long min, long max = long.MaxValue) =>
        long.TryParse(Text.Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
        && number >= min
        && number <= max
            ? number
            : throw CreateError($"a whole number from {min} to {max}");

    /// <summary>
    /// Parses milliseconds, which the Java client reads as a 64-bit number. Values above about 24 days count as unlimited.
    /// </summary>
    public int Milliseconds(int min) => (int)Math.Min(Long(min), int.MaxValue);

    /// <summary>Whether the value is empty or one of these, ignoring case.</summary>
    public bool IsOneOf(params string[] values) => Text.Length == 0 || values.Contains(Text, StringComparer.OrdinalIgnoreCase);

    /// <summary>Splits a comma-separated list.</summary>
    public string[] List() => Text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Parses a number that may have a fraction, as librdkafka's durations do.</summary>
    public double Number(double min, double max) =>
        double.TryParse(Text.Trim(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max
            ? number
            : throw CreateError($"a number from {min} to {max}");

    public bool Bool() => bool.TryParse(Text.Trim(), out var flag) ? flag : throw CreateError("true or false");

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

        throw CreateError($"one of {string.Join(", ", all)}");
    }

    private ArgumentException CreateError(string expected) => new($"{Key}: '{Text}' is not {expected}");
}
