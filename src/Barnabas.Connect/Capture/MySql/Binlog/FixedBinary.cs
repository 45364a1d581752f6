using System.Buffers.Binary;
using System.Text.Unicode;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>Restores the values that the binlog stores as BINARY(n) without trailing zeros. Stateless.</summary>
internal static class FixedBinary
{
    private const int UuidBytes = 36,
        MaxAddressBytes = 45,
        Groups = 8;

    /// <summary>Sets a slot to the padded bytes, or to the text that MariaDB prints for a UUID, INET4 or INET6.</summary>
    public static void Set(Row row, int slot, StringForm form, ReadOnlySpan<byte> stored, int length)
    {
        if (stored.Length > length)
        {
            throw new InvalidDataException($"a BINARY({length}) has {stored.Length} bytes");
        }

        var padded = form == StringForm.Padded ? row.Reserve(length)[..length] : stackalloc byte[length];
        stored.CopyTo(padded);
        padded[stored.Length..].Clear();
        if (form == StringForm.Uuid)
        {
            new Guid(padded, bigEndian: true).TryFormat(row.Reserve(UuidBytes), out length);
        }
        else if (form == StringForm.Address)
        {
            length = length == 4 ? WriteIPv4(padded, row.Reserve(MaxAddressBytes)) : WriteIPv6(padded, row.Reserve(MaxAddressBytes));
        }

        row.SetReserved(slot, length);
    }

    private static int WriteIPv4(ReadOnlySpan<byte> address, Span<byte> text)
    {
        Utf8.TryWrite(text, $"{address[0]}.{address[1]}.{address[2]}.{address[3]}", out var length);
        return length;
    }

    /// <summary>Unlike .NET and RFC 5952, MariaDB also shortens a single zero group.</summary>
    private static int WriteIPv6(ReadOnlySpan<byte> address, Span<byte> text)
    {
        var gap = -1;
        var gapLength = 0;
        for (int i = 0, run = 0; i < Groups; i++)
        {
            run = (address[2 * i] | address[(2 * i) + 1]) == 0 ? run + 1 : 0;
            (gap, gapLength) = run > gapLength ? (i + 1 - run, run) : (gap, gapLength);
        }

        var endsWithIPv4 = gap == 0 && (gapLength == 6 || (gapLength == 5 && (address[10] & address[11]) == 0xFF));
        var length = 0;
        for (var i = 0; i < Groups; i++)
        {
            if (i == gap)
            {
                "::"u8.CopyTo(text[length..]);
                length = length + 2;
                i = i + gapLength - 1;
                continue;
            }

            if (i > 0 && i != gap + gapLength)
            {
                text[length++] = (byte)':';
            }

            if (i == 6 && endsWithIPv4)
            {
                return length + WriteIPv4(address[12..], text[length..]);
            }

            BinaryPrimitives.ReadUInt16BigEndian(address[(2 * i)..]).TryFormat(text[length..], out var written, "x");
            length += written;
        }

        return length;
    }
}
