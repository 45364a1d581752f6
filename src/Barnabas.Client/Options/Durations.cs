using System.Runtime.CompilerServices;

namespace Barnabas.Client.Options;

/// <summary>Converts between the <see cref="TimeSpan"/> form and the millisecond form of an option. Stateless.</summary>
internal static class Durations
{
    /// <summary>
    /// Converts to whole milliseconds, rounding up. An infinite or very long duration becomes <see cref="int.MaxValue"/>.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The duration is below <paramref name="minMs"/>.</exception>
    public static int ToMs(TimeSpan value, int minMs, [CallerMemberName] string option = "") =>
        value == Timeout.InfiniteTimeSpan ? int.MaxValue
        : value >= TimeSpan.Zero && Math.Ceiling(value.TotalMilliseconds) is var ms && ms >= minMs ? (int)Math.Min(ms, int.MaxValue)
        : throw new ArgumentOutOfRangeException(option, value, $"{option} must be at least {minMs} ms.");
}
