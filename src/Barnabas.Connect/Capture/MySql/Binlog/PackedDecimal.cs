using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>
/// Converts MySQL's binary DECIMAL to text. The format has big-endian groups of nine digits on both sides of the point, with a shorter
/// group at each outer end. A negative number has all its bits inverted, and the first bit is then inverted again. Stateless.
/// </summary>
internal static class PackedDecimal
{
    /// <summary>The digits of the server's internal decimals, which JSON can hold. A column has at most 65.</summary>
    public const int MaxPrecision = 81;

    /// <summary>The digits, a sign, a leading zero and the point.</summary>
    public const int MaxTextBytes = MaxPrecision + 3;

    private const int GroupDigits = 9;

    private static ReadOnlySpan<byte> BytesForDigits => [0, 1, 1, 2, 2, 3, 3, 4, 4, 4];

    /// <summary>Reads a value, writes text such as <c>-12.50</c>, and returns the length of the text.</summary>
    /// <exception cref="InvalidDataException">The value is truncated, or a group has too many digits.</exception>
    public static int Read(ref FieldReader fields, int precision, int scale, Span<byte> text)
    {
        var whole = precision - scale;
        var source = fields.ReadBytes(GetSize(whole) + GetSize(scale));
        var isNegative = source[0] < 0x80;
        Span<byte> digits = stackalloc byte[MaxPrecision];
        var offset = 0;
        var isZero = true;
        for (var done = 0; done < precision; )
        {
            var count = done == 0 && whole % GroupDigits != 0 ? whole % GroupDigits : Math.Min(GroupDigits, precision - done);
            uint group = 0;
            for (var end = offset + BytesForDigits[count]; offset < end; offset++)
            {
                group = (group << 8) | (uint)(source[offset] ^ (isNegative ? 0xFF : 0) ^ (offset == 0 ? 0x80 : 0));
            }

            isZero &= group == 0;
            for (var i = done + count - 1; i >= done; i--, group /= 10)
            {
                digits[i] = (byte)('0' + (group % 10));
            }

            done += group == 0 ? count : throw new InvalidDataException("a DECIMAL has more digits than its precision");
        }

        var integer = digits[..whole].TrimStart((byte)'0');
        var length = Append(text, 0, isNegative && !isZero ? "-"u8 : []);
        length = Append(text, length, integer.IsEmpty ? "0"u8 : integer);
        return scale == 0 ? length : Append(text, Append(text, length, "."u8), digits[whole..precision]);
    }

    private static int GetSize(int digits) => (digits / GroupDigits * 4) + BytesForDigits[digits % GroupDigits];

    private static int Append(Span<byte> text, int length, ReadOnlySpan<byte> part)
    {
        part.CopyTo(text[length..]);
        return length + part.Length;
    }
}
