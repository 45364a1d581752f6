using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>
/// Reads the binary date and time types. No time zone is involved: TIMESTAMP is stored in UTC, and the other types have none. Every
/// method throws <see cref="InvalidDataException"/> for a value that the server cannot store. Stateless.
/// </summary>
internal static class PackedTime
{
    private const long Second = 1_000_000,
        TimeLimitSeconds = 839 * 3600;

    /// <summary>The microseconds of the last digit, by the number of fractional digits.</summary>
    private static ReadOnlySpan<int> Unit => [1_000_000, 100_000, 10_000, 1000, 100, 10, 1];

    public static CivilTime ReadDate(ref FieldReader fields)
    {
        var bits = (long)fields.ReadUnsigned(3);
        return Create(bits >> 9, (bits >> 5) & 15, bits & 31, 0);
    }

    public static CivilTime ReadDateTime(ref FieldReader fields, int scale) => UnpackDateTime(ReadPacked(ref fields, 5, scale));

    /// <summary>Returns signed microseconds.</summary>
    public static long ReadTime(ref FieldReader fields, int scale) => UnpackTime(ReadPacked(ref fields, 3, scale));

    public static CivilTime ReadTimestamp(ref FieldReader fields, int scale)
    {
        var bytes = (scale + 1) / 2;
        return FromUnixTime((long)fields.ReadBigEndian(4), (long)fields.ReadBigEndian(bytes) * Unit[2 * bytes]);
    }

    /// <summary>Reads the format before MySQL 5.6, or with a scale above 0, the format of MariaDB 5.3.</summary>
    public static CivilTime ReadOldTimestamp(ref FieldReader fields, int scale) =>
        scale == 0
            ? FromUnixTime(fields.ReadUInt32(), 0)
            : FromUnixTime((long)fields.ReadBigEndian(4), (long)fields.ReadBigEndian((scale + 1) / 2) * Unit[scale]);

    /// <inheritdoc cref="ReadOldTimestamp"/>
    public static CivilTime ReadOldDateTime(ref FieldReader fields, int scale)
    {
        if (scale == 0)
        {
            var (date, time) = Math.DivRem((long)(fields.ReadUInt64() & long.MaxValue), 1_000_000);
            return Create(date / 10_000, date / 100 % 100, date % 100, FromDigits(time));
        }

        var units = (long)(
            fields.ReadBigEndian(
                scale <= 2 ? 6
                : scale <= 5 ? 7
                : 8
            ) & long.MaxValue
        );
        var (days, microseconds) = Math.DivRem(units * Unit[scale], CivilTime.MicrosecondsPerDay);
        return Create(days / 32 / 13, days / 32 % 13, days % 32, microseconds);
    }

    /// <inheritdoc cref="ReadOldTimestamp"/>
    public static long ReadOldTime(ref FieldReader fields, int scale)
    {
        if (scale > 0)
        {
            return ValidateTime(
                (
                    (long)
                        fields.ReadBigEndian(
                            scale <= 2 ? 4
                            : scale <= 5 ? 5
                            : 6
                        ) * Unit[scale]
                ) - (TimeLimitSeconds * Second)
            );
        }

        var digits = (int)fields.ReadUnsigned(3) << 8 >> 8;
        return ValidateTime(Math.Sign(digits) * FromDigits(Math.Abs(digits)));
    }

    /// <summary>Converts the server's 64-bit form, which has bit fields for the date and the time, then 24 bits of microseconds.</summary>
    public static CivilTime UnpackDateTime(long packed)
    {
        var months = packed >> 46;
        return Create(months / 13, months % 13, (packed >> 41) & 31, UnpackTime(packed & ((1L << 41) - 1)));
    }

    /// <summary>Converts the server's 64-bit form to signed microseconds.</summary>
    public static long UnpackTime(long packed)
    {
        var bits = packed < 0 ? -packed & long.MaxValue : packed;
        var time = ValidateTime(FromParts(Math.Min(bits >> 36, 1024), (bits >> 30) & 63, (bits >> 24) & 63, bits & 0xFF_FFFF));
        return packed < 0 ? -time : time;
    }

    /// <summary>The whole and the fractional bytes form one biased number, so a negative fraction borrows from the seconds.</summary>
    private static long ReadPacked(ref FieldReader fields, int wholeBytes, int scale)
    {
        var bytes = (scale + 1) / 2;
        var value = (long)(fields.ReadBigEndian(wholeBytes + bytes) - (1UL << ((8 * (wholeBytes + bytes)) - 1)));
        var bits = value < 0 ? -value & long.MaxValue : value;
        var packed = ((bits >> (8 * bytes)) << 24) | ((bits & ((1L << (8 * bytes)) - 1)) * Unit[2 * bytes]);
        return value < 0 ? -packed : packed;
    }

    // The value 0 is the zero date, not the first second of 1970.
    private static CivilTime FromUnixTime(long seconds, long microseconds) =>
        seconds == 0 && microseconds == 0 ? default : CivilTime.FromUnixMicroseconds((seconds * Second) + FromParts(0, 0, 0, microseconds));

    private static long FromDigits(long digits) => FromParts(digits / 10_000, digits / 100 % 100, digits % 100, 0);

    private static long FromParts(long hours, long minutes, long seconds, long microseconds) =>
        minutes < 60 && seconds < 60 && microseconds < Second
            ? (((hours * 3600) + (minutes * 60) + seconds) * Second) + microseconds
            : throw new InvalidDataException($"a time has {minutes} minutes, {seconds} seconds and {microseconds} microseconds");

    private static long ValidateTime(long microseconds) =>
        Math.Abs(microseconds) < TimeLimitSeconds * Second ? microseconds : throw new InvalidDataException("a TIME exceeds 838 hours");

    private static CivilTime Create(long year, long month, long day, long microseconds) =>
        year is >= 0 and <= 9999
        && month is >= 0 and <= 12
        && day is >= 0 and <= 31
        && microseconds is >= 0 and < CivilTime.MicrosecondsPerDay
            ? new CivilTime((int)year, (int)month, (int)day, microseconds)
            : throw new InvalidDataException($"a date has year {year}, month {month}, day {day} and {microseconds} microseconds");
}
