using System.Text.Unicode;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages.Views;

/// <summary>Reads strings and counts for the views, without copying.</summary>
internal static class ViewText
{
    /// <summary>Reads a UTF-8 string. <paramref name="isNull"/> distinguishes null from empty.</summary>
    public static ReadOnlySpan<byte> ReadNullable(scoped ref ByteReader r, bool f, out bool isNull)
    {
        var length = Codec.ReadStringLength(ref r, f);
        isNull = length < 0;
        var text = r.ReadSpan(Math.Max(length, 0));
        return Utf8.IsValid(text) ? text : throw new MalformedException("a string is not valid UTF-8");
    }

    /// <summary>Reads a non-nullable UTF-8 string.</summary>
    public static ReadOnlySpan<byte> Read(scoped ref ByteReader r, bool f)
    {
        var text = ReadNullable(ref r, f, out var isNull);
        if (isNull)
        {
            Codec.ThrowNull();
        }

        return text;
    }

    /// <summary>Reads the count of a non-nullable array.</summary>
    public static int ReadCount(scoped ref ByteReader r, bool f, int minElementBytes)
    {
        var count = Codec.ReadCount(ref r, f, minElementBytes);
        if (count < 0)
        {
            Codec.ThrowNull();
        }

        return count;
    }

    /// <summary>Skips the tagged fields of a struct in a flexible version.</summary>
    public static void SkipTags(scoped ref ByteReader r, bool f)
    {
        if (f)
        {
            Codec.SkipTags(ref r);
        }
    }
}
