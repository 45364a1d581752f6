using System.Globalization;
using Barnabas.Operations.RecordSearch;
using Barnabas.Operations.Text;

namespace Barnabas.WebConsole.Ui;

/// <summary>Formats figures for pages. An unknown figure, null or NaN, becomes null. Stateless.</summary>
internal static class Figures
{
    private const int MaxListed = 6;

    public static string? Count(long? count) => count?.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Formats an offset or an ID, without separators, so that it can be copied.</summary>
    public static string? Exact(long? number) => number?.ToString(CultureInfo.InvariantCulture);

    public static string? Bytes(long? bytes) => bytes is { } known ? new ByteCount(known).ToString() : null;

    public static string? ByteRate(double? rate) => rate is >= 0 ? $"{Bytes((long)rate)}/s" : null;

    public static string? Rate(double? rate) => rate is >= 0 ? $"{Compact(rate.Value)}/s" : null;

    /// <summary>Formats a number with about three digits, such as <c>12.5k</c>.</summary>
    public static string Compact(double number) =>
        number switch
        {
            >= 1e9 => Round(number / 1e9, "G"),
            >= 1e6 => Round(number / 1e6, "M"),
            >= 1e3 => Round(number / 1e3, "k"),
            _ => Round(number, ""),
        };

    public static string? Duration(double? seconds) =>
        seconds switch
        {
            >= 172_800 => Round(seconds.Value / 86_400, " d"),
            >= 3600 => Round(seconds.Value / 3600, " h"),
            >= 60 => Round(seconds.Value / 60, " min"),
            >= 1 or 0 => Round(seconds.Value, " s"),
            >= 0.001 => Round(seconds.Value * 1000, " ms"),
            > 0 => Round(seconds.Value * 1e6, " µs"),
            _ => null,
        };

    /// <summary>Formats the time since an event, such as <c>3 min ago</c>.</summary>
    public static string? Age(DateTimeOffset? time) =>
        time is { } known ? $"{Duration(Math.Floor(Math.Max((DateTimeOffset.UtcNow - known).TotalSeconds, 0)))} ago" : null;

    /// <summary>Formats a timestamp in UTC, to the millisecond.</summary>
    public static string Time(long timestampMs) => timestampMs < 0 ? "none" : RecordTime.Format(timestampMs).Replace('T', ' ').TrimEnd('Z');

    /// <summary>Lists the first few items, and counts the others.</summary>
    public static string List<T>(IEnumerable<T> items) => Wording.List(items, MaxListed);

    private static string Round(double number, string unit) =>
        number.ToString(number < 100 ? "0.#" : "0", CultureInfo.InvariantCulture) + unit;
}
