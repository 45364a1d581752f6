using System.Globalization;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>Parses ISO 8601 durations in days, hours, minutes and seconds, such as <c>P1DT2H3M4.5S</c>. Stateless.</summary>
public static class IsoDuration
{
    // Longer durations reach back before any record, and would overflow time arithmetic.
    private const double MaxMs = 1e15;

    /// <summary>Returns the duration in milliseconds, or null if the text is not a duration. Letters may have either case.</summary>
    public static long? ParseMs(ReadOnlySpan<char> text)
    {
        if (text is not ['P' or 'p', _, _, ..] or [.., 'T' or 't'])
        {
            return null;
        }

        text = text[1..];
        var units = "D";
        var totalMs = 0.0;
        var hasTime = false;
        while (!text.IsEmpty)
        {
            if (text[0] is 'T' or 't' && !hasTime)
            {
                units = "HMS";
                hasTime = true;
                text = text[1..];
                continue;
            }

            var digits = text.IndexOfAnyExcept("0123456789.");
            var unit = digits < 1 ? -1 : units.IndexOf(char.ToUpperInvariant(text[digits]));
            var style = unit >= 0 && units[unit] == 'S' ? NumberStyles.AllowDecimalPoint : NumberStyles.None;
            if (unit < 0 || !double.TryParse(text[..digits], style, CultureInfo.InvariantCulture, out var count))
            {
                return null;
            }

            totalMs +=
                count
                * units[unit] switch
                {
                    'D' => 86_400_000,
                    'H' => 3_600_000,
                    'M' => 60_000,
                    _ => 1_000,
                };
            units = units[(unit + 1)..];
            text = text[(digits + 1)..];
        }

        return (long)Math.Min(Math.Round(totalMs), MaxMs);
    }
}
