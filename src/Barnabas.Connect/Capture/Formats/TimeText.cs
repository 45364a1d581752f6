using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats;

/// <summary>Writes dates and times as text. Stateless.</summary>
internal static class TimeText
{
    /// <summary>Writes <c>2026-01-31</c>. A year before 1 BC has a minus sign.</summary>
    public static void WriteDate(this ByteWriter text, CivilTime date)
    {
        text.WriteNumber(date.Year, "D4");
        WritePart(text, '-', date.Month);
        WritePart(text, '-', date.Day);
    }

    /// <summary>Writes <c>-838:59:59.50</c>, with the given number of fractional digits from 0 to 6.</summary>
    public static void WriteTime(this ByteWriter text, long microseconds, int digits)
    {
        if (microseconds < 0)
        {
            text.WriteAscii('-');
        }

        var (seconds, fraction) = Math.DivRem(Math.Abs(microseconds), 1_000_000);
        text.WriteNumber(seconds / 3600, "D2");
        WritePart(text, ':', (int)(seconds / 60 % 60));
        WritePart(text, ':', (int)(seconds % 60));
        if (digits > 0)
        {
            text.WriteAscii('.');
            text.WriteNumber(fraction, "D6");
            text.Truncate(text.Length - 6 + digits);
        }
    }

    /// <summary>Returns the fewest fractional digits that show a time exactly.</summary>
    public static int CountDigits(long microseconds)
    {
        var digits = 6;
        for (; digits > 0 && microseconds % 10 == 0; microseconds /= 10)
        {
            digits--;
        }

        return digits;
    }

    private static void WritePart(ByteWriter text, char separator, int value)
    {
        var part = text.Take(3);
        part[0] = (byte)separator;
        part[1] = (byte)('0' + value / 10);
        part[2] = (byte)('0' + value % 10);
    }
}
