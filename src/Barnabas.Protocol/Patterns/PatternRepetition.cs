using System.Globalization;

namespace Barnabas.Protocol.Patterns;

/// <summary>The bounds of a repetition operator.</summary>
/// <param name="Min">The minimum number of occurrences.</param>
/// <param name="Max">The maximum number of occurrences, or null if there is no limit.</param>
internal readonly record struct PatternRepetition(int Min, int? Max)
{
    private const int MaxRepeat = 1_000;

    /// <summary>Consumes an operator. Returns null, without consuming, for anything else.</summary>
    /// <exception cref="PatternException">The operator is well formed, but its counts are not allowed.</exception>
    public static PatternRepetition? TryTake(PatternReader reader)
    {
        if (reader.TryTake('?'))
        {
            return new PatternRepetition(0, 1);
        }

        if (reader.TryTake('*'))
        {
            return new PatternRepetition(0, null);
        }

        return reader.TryTake('+') ? new PatternRepetition(1, null) : TryTakeCounts(reader);
    }

    private static PatternRepetition? TryTakeCounts(PatternReader reader)
    {
        var counts = reader.PeekInBraces("0123456789,");
        var comma = counts.IndexOf(',');
        var lower = comma < 0 ? counts : counts[..comma];
        var upper = counts[(comma + 1)..];
        if (!IsNumber(lower) || !(upper.IsEmpty || IsNumber(upper)))
        {
            return null;
        }

        reader.Skip(counts.Length + 2);
        var bounds = new PatternRepetition(ParseCount(lower), upper.IsEmpty ? null : ParseCount(upper));
        return bounds.Max < bounds.Min ? throw new PatternException(PatternErrors.DescendingCounts) : bounds;
    }

    private static bool IsNumber(ReadOnlySpan<char> text) => text is ['0'] or [not '0', ..] && !text.Contains(',');

    private static int ParseCount(ReadOnlySpan<char> digits) =>
        int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var count) && count <= MaxRepeat
            ? count
            : throw new PatternException(PatternErrors.CountTooLarge);
}
