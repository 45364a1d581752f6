using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.PostgreSql.Values;

/// <summary>
/// Parses dates and times as the server writes them with <c>DateStyle=ISO</c>, <c>TimeZone=UTC</c> and <c>IntervalStyle=iso_8601</c>.
/// Other text causes a <see cref="FormatException"/>. Stateless.
/// </summary>
internal static class TimeParser
{
    private const long Second = 1_000_000;
    private const long Minute = 60 * Second;
    private const long Hour = 60 * Minute;

    /// <summary>Parses a date or timestamp, such as <c>0044-03-15 12:00:00.5+00 BC</c>.</summary>
    public static CivilTime ParseCivilTime(ReadOnlySpan<byte> text)
    {
        bool isBeforeCommonEra = text.EndsWith(" BC"u8);
        text = isBeforeCommonEra ? text[..^3] : text;
        int year = (int)ReadNumber(ref text, after: '-');
        int month = (int)ReadNumber(ref text, after: '-');
        int day = (int)ReadNumber(ref text);
        long time = Skip(ref text, ' ') ? ReadTime(ref text) : 0;
        return text.IsEmpty || text.SequenceEqual("+00"u8)
            ? new CivilTime(isBeforeCommonEra ? 1 - year : year, month, day, time)
            : throw new FormatException();
    }

    /// <summary>Returns the microseconds since midnight, up to 24:00:00.</summary>
    public static long ParseTime(ReadOnlySpan<byte> text)
    {
        long time = ReadTime(ref text);
        return text.IsEmpty ? time : throw new FormatException();
    }

    /// <summary>Returns the microseconds since midnight in UTC for a text such as <c>12:00:00+05:30</c>.</summary>
    public static long ParseTimeWithZone(ReadOnlySpan<byte> text)
    {
        long time = ReadTime(ref text);
        int sign =
            Skip(ref text, '+') ? 1
            : Skip(ref text, '-') ? -1
            : throw new FormatException();
        long offset = ReadNumber(ref text) * Hour;
        offset += Skip(ref text, ':') ? ReadNumber(ref text) * Minute : 0;
        offset += Skip(ref text, ':') ? ReadNumber(ref text) * Second : 0;
        return text.IsEmpty
            ? (time - sign * offset + CivilTime.MicrosecondsPerDay) % CivilTime.MicrosecondsPerDay
            : throw new FormatException();
    }

    /// <summary>Parses a text such as <c>P-1Y-2M3DT-4H-5M-6.5S</c>.</summary>
    public static Interval ParseInterval(ReadOnlySpan<byte> text)
    {
        if (!Skip(ref text, 'P'))
        {
            throw new FormatException();
        }

        long months = 0,
            days = 0,
            time = 0;
        for (bool isTime = false; !text.IsEmpty; text = text[1..])
        {
            isTime |= Skip(ref text, 'T');
            int sign = Skip(ref text, '-') ? -1 : 1;
            long number = sign * ReadNumber(ref text);
            long fraction = sign * ReadFraction(ref text);
            switch (text.IsEmpty ? default : (char)text[0], isTime)
            {
                case ('Y', false):
                    months += 12 * number;
                    break;
                case ('M', false):
                    months += number;
                    break;
                case ('D', false):
                    days += number;
                    break;
                case ('H', true):
                    time += number * Hour;
                    break;
                case ('M', true):
                    time += number * Minute;
                    break;
                case ('S', true):
                    time += number * Second + fraction;
                    break;
                default:
                    throw new FormatException();
            }
        }

        return new Interval(checked((int)months), checked((int)days), time);
    }

    private static long ReadTime(ref ReadOnlySpan<byte> text) =>
        ReadNumber(ref text, after: ':') * Hour
        + ReadNumber(ref text, after: ':') * Minute
        + ReadNumber(ref text) * Second
        + ReadFraction(ref text);

    /// <summary>Returns the microseconds of an optional fraction.</summary>
    private static long ReadFraction(ref ReadOnlySpan<byte> text)
    {
        if (!Skip(ref text, '.'))
        {
            return 0;
        }

        int length = text.Length;
        long fraction = ReadNumber(ref text);
        for (int digits = length - text.Length; digits < 6; digits++)
        {
            fraction *= 10;
        }

        return fraction < Second ? fraction : throw new FormatException();
    }

    private static long ReadNumber(ref ReadOnlySpan<byte> text, char after = default)
    {
        long number = 0;
        int length = 0;
        for (; length < text.Length && char.IsAsciiDigit((char)text[length]); length++)
        {
            number = checked(number * 10 + text[length] - '0');
        }

        text = text[length..];
        return length > 0 && (after == default || Skip(ref text, after)) ? number : throw new FormatException();
    }

    private static bool Skip(ref ReadOnlySpan<byte> text, char expected)
    {
        bool isFound = !text.IsEmpty && text[0] == expected;
        text = isFound ? text[1..] : text;
        return isFound;
    }
}
