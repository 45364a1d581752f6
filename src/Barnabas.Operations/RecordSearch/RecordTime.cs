using System.Globalization;
using System.Text.RegularExpressions;

namespace Barnabas.Operations.RecordSearch;

/// <summary>Formats and parses timestamps, in UTC and to the millisecond. Stateless.</summary>
internal static partial class RecordTime
{
    /// <summary>The last timestamp that a <see cref="DateTimeOffset"/> can hold.</summary>
    public static readonly long MaxMs = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    /// <summary>Formats a timestamp as ISO 8601, or as a number if it is out of range.</summary>
    public static string Format(long timestampMs) =>
        timestampMs < DateTimeOffset.MinValue.ToUnixTimeMilliseconds() || timestampMs > MaxMs
            ? timestampMs.ToString(CultureInfo.InvariantCulture)
            : DateTimeOffset.FromUnixTimeMilliseconds(timestampMs).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <inheritdoc cref="Format(long)"/>
    public static string? Format(DateTimeOffset? time) => time is { } known ? Format(known.ToUnixTimeMilliseconds()) : null;

    /// <summary>
    /// Parses a date with an optional time and zone (default: UTC). The date must start with its year or name its month, because 01.06.2020
    /// means different days in different countries.
    /// </summary>
    public static bool TryParse(string text, out long timestampMs)
    {
        var isTime = DateTimeOffset.TryParse(
            text,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal,
            out var time
        );
        timestampMs = time.ToUnixTimeMilliseconds();
        return isTime && UnambiguousDate().IsMatch(text);
    }

    /// <summary>Parses a duration such as <c>90s</c> or <c>1h30m</c>. The units are ms, s, m, h, d and w.</summary>
    public static bool TryParseDuration(string text, out long durationMs)
    {
        var match = Duration().Match(text);
        durationMs = match
            .Groups["count"]
            .Captures.Zip(match.Groups["unit"].Captures)
            .Sum(part =>
                long.Parse(part.First.Value, CultureInfo.InvariantCulture)
                * part.Second.Value switch
                {
                    "ms" => 1,
                    "s" => 1_000,
                    "m" => 60_000,
                    "h" => 3_600_000,
                    "d" => 86_400_000,
                    _ => 604_800_000,
                }
            );
        return match.Success;
    }

    [GeneratedRegex("(?i)^ *[0-9]{4}[-/.][0-9]{1,2}[-/.][0-9]|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec).*[0-9]{4}")]
    private static partial Regex UnambiguousDate();

    [GeneratedRegex(@"^((?<count>[0-9]{1,9})(?<unit>ms|s|m|h|d|w)){1,6}\z")]
    private static partial Regex Duration();
}
