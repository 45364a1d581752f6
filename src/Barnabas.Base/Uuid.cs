using System.Buffers.Binary;
using System.Buffers.Text;

namespace Barnabas.Base;

/// <summary>
/// Kafka's 128-bit ID: 16 big-endian bytes on the wire, and 22 characters of unpadded URL-safe Base64 as text. IDs with a high half of zero
/// and a low half below 100 are reserved (KIP-516, KIP-858).
/// </summary>
public readonly record struct Uuid(ulong High, ulong Low) : IComparable<Uuid>
{
    /// <summary>The all-zero ID, which represents the absence of an ID.</summary>
    public static readonly Uuid Zero;

    /// <summary>The fixed topic ID of <c>__cluster_metadata</c>.</summary>
    public static readonly Uuid Metadata = new(0, 1);

    /// <summary>Whether Kafka reserves this ID for internal use.</summary>
    public bool IsReserved => High == 0 && Low < 100;

    /// <summary>Reads an ID from 16 big-endian bytes.</summary>
    public static Uuid Read(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadUInt64BigEndian(bytes), BinaryPrimitives.ReadUInt64BigEndian(bytes[8..]));

    /// <summary>Writes the ID as 16 big-endian bytes.</summary>
    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64BigEndian(bytes, High);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[8..], Low);
    }

    /// <summary>Parses the text form. Returns false if the text is not 16 bytes in URL-safe Base64.</summary>
    public static bool TryParse(string text, out Uuid id)
    {
        Span<byte> bytes = stackalloc byte[24];
        id = default;
        if (text.Length is < 22 or > 24 || !Base64Url.IsValid(text) || Base64Url.DecodeFromChars(text, bytes) != 16)
        {
            return false;
        }

        id = Read(bytes);
        return true;
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        Span<byte> bytes = stackalloc byte[16];
        Write(bytes);
        return Base64Url.EncodeToString(bytes);
    }

    /// <inheritdoc/>
    public int CompareTo(Uuid other) => High != other.High ? High.CompareTo(other.High) : Low.CompareTo(other.Low);
}
