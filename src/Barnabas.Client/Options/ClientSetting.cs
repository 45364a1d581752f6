using System.Globalization;

namespace Barnabas.Client.Options;

/// <summary>A configuration key and its unparsed value. Immutable.</summary>
internal readonly record struct ClientSetting(string Key, string Text)
{
    /// <summary>Returns null for an empty string, which a configuration file uses for a setting that is not set.</summary>
    public static string? NullIfEmpty(string? text) => string.IsNullOrEmpty(text) ? null : text;

    /// <summary>Returns the path of trusted certificates, or null for the system's, which librdkafka calls <c>probe</c>.</summary>
    public string? CaLocation() => Text is "" or "probe" ? null : Text;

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

    /// <summary>Whether the value is empty or one of these, ignoring case, or the Pascal case of one.</summary>
    public bool IsOneOf(params string[] values) => Text.Length == 0 || Array.Exists(values, Matches);

    /// <summary>Splits a comma-separated list.</summary>
    public string[] List() => Text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Parses a number that may have a fraction, as librdkafka's durations do.</summary>
    public double Number(double min, double max) =>
        double.TryParse(Text.Trim(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max
            ? number
            : throw CreateError($"a number from {min} to {max}");

    public bool Bool() => bool.TryParse(Text.Trim(), out var flag) ? flag : throw CreateError("true or false");

    /// <summary>Maps one of several words to its meaning, ignoring case. The word may be written in Pascal case.</summary>
    public T OneOf<T>(params ReadOnlySpan<(string Word, T Meaning)> words)
    {
        foreach (var (word, meaning) in words)
        {
            if (Matches(word))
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

    /// <summary>Settings for Confluent's client have the names of enum members, such as <c>SaslSsl</c> for <c>SASL_SSL</c>.</summary>
    private bool Matches(string word) =>
        word.Equals(Text.Trim(), StringComparison.OrdinalIgnoreCase)
        || (
            word is [not '-', ..]
            && word.Replace("_", "", StringComparison.Ordinal)
                .Replace("-", "", StringComparison.Ordinal)
                .Equals(Text.Trim(), StringComparison.OrdinalIgnoreCase)
        );

    private ArgumentException CreateError(string expected) => new($"{Key}: '{Text}' is not {expected}");
}
