using System.Text;

namespace Barnabas.Connect.Capture.Routing;

/// <summary>Java's <c>String.hashCode</c>, and Canal's mapping of a hash to a partition. Stateless.</summary>
internal static class JavaHash
{
    public static int Compute(string text) => Compute(Encoding.UTF8.GetBytes(text));

    /// <summary>Returns the hash of the UTF-16 code units of UTF-8 text.</summary>
    public static int Compute(ReadOnlySpan<byte> text)
    {
        Span<char> units = stackalloc char[2];
        var hash = 0;
        while (!text.IsEmpty)
        {
            Rune.DecodeFromUtf8(text, out var rune, out var length);
            text = text[length..];
            foreach (var unit in units[..rune.EncodeToUtf16(units)])
            {
                hash = unchecked(31 * hash + unit);
            }
        }

        return hash;
    }

    public static int ToPartition(int hash, int partitions) => (int)(Math.Abs((long)hash) % partitions);
}
