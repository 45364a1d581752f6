using System.Buffers.Binary;
using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Journal;

/// <summary>The header of a journal entry, which says where in a segment its bytes belong.</summary>
internal readonly record struct JournalEntry(Uuid TopicId, int Partition, long BaseOffset, int Position, int Length)
{
    internal const int HeaderBytes = 36;

    internal static JournalEntry Read(ReadOnlySpan<byte> bytes) =>
        new(
            new Uuid(BinaryPrimitives.ReadUInt64BigEndian(bytes), BinaryPrimitives.ReadUInt64BigEndian(bytes[8..])),
            BinaryPrimitives.ReadInt32BigEndian(bytes[16..]),
            BinaryPrimitives.ReadInt64BigEndian(bytes[20..]),
            BinaryPrimitives.ReadInt32BigEndian(bytes[28..]),
            BinaryPrimitives.ReadInt32BigEndian(bytes[32..])
        );

    internal void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64BigEndian(bytes, TopicId.High);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[8..], TopicId.Low);
        BinaryPrimitives.WriteInt32BigEndian(bytes[16..], Partition);
        BinaryPrimitives.WriteInt64BigEndian(bytes[20..], BaseOffset);
        BinaryPrimitives.WriteInt32BigEndian(bytes[28..], Position);
        BinaryPrimitives.WriteInt32BigEndian(bytes[32..], Length);
    }
}

/// <summary>The names and byte layout of the shared journal, which <c>docs/internals/journal.md</c> describes. Stateless.</summary>
public static class JournalFormat
{
    /// <summary>
    /// The journal's subdirectory in a log directory. It is deliberately not named like a partition, so that a program that cannot replay
    /// the journal refuses to start.
    /// </summary>
    public const string DirectoryName = "barnabas-journal";

    /// <summary>The maximum size of a frame.</summary>
    public const int MaxFrameBytes = 16 << 20;

    internal const int FileHeaderBytes = 20,
        FrameHeaderBytes = 16,
        FrameOverheadBytes = FrameHeaderBytes + 1,
        FrameNumberBytes = 8,
        SyncedHeaderBytes = 2 * IDiskFile.BlockBytes;
    internal const int UnsyncedVersion = 1,
        SyncedVersion = 2;
    internal const string Suffix = ".journal";

    // A frame never ends in zeros, so that a partial write does not become valid when a later write extends the file.
    private const byte FrameEnd = 0xA5;

    private static ReadOnlySpan<byte> Magic => "BNJL"u8;

    internal static string GetFileName(long number) => number.ToString("D20", CultureInfo.InvariantCulture) + Suffix;

    internal static bool IsFileName(string name) =>
        name.EndsWith(Suffix, StringComparison.Ordinal)
        && long.TryParse(name.AsSpan(0, name.Length - Suffix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out _);

    internal static int RoundUpToBlock(int bytes) => (bytes + IDiskFile.BlockBytes - 1) & -IDiskFile.BlockBytes;

    internal static void WriteFileHeader(Span<byte> header, int version, ulong salt)
    {
        Magic.CopyTo(header);
        BinaryPrimitives.WriteInt32BigEndian(header[4..], version);
        BinaryPrimitives.WriteUInt64BigEndian(header[8..], salt);
        BinaryPrimitives.WriteUInt32BigEndian(header[16..], Crc32C.Compute(header[..16]));
    }

    /// <summary>
    /// Returns the format version, or null if the header is corrupt. The header contains the salt at <see cref="GetSalt"/>.
    /// </summary>
    internal static int? ReadVersion(ReadOnlySpan<byte> header) =>
        header.StartsWith(Magic) && BinaryPrimitives.ReadUInt32BigEndian(header[16..]) == Crc32C.Compute(header[..16])
            ? BinaryPrimitives.ReadInt32BigEndian(header[4..])
            : null;

    /// <summary>
    /// Returns the random bytes that start each frame of a file. Clients do not know them, so no record can imitate a frame.
    /// </summary>
    internal static ReadOnlySpan<byte> GetSalt(ReadOnlySpan<byte> fileHeader) => fileHeader[8..16];

    /// <summary>Writes the header and the last byte of a frame around its entries.</summary>
    internal static void SealFrame(Span<byte> frame, ulong salt)
    {
        frame[^1] = FrameEnd;
        BinaryPrimitives.WriteUInt64BigEndian(frame, salt);
        BinaryPrimitives.WriteInt32BigEndian(frame[8..], frame.Length);
        BinaryPrimitives.WriteUInt32BigEndian(frame[12..], Crc32C.Compute(frame[FrameHeaderBytes..]));
    }

    /// <summary>Returns the size of a frame from its header, or 0 if the size is impossible.</summary>
    internal static int ReadFrameSize(ReadOnlySpan<byte> header) =>
        BinaryPrimitives.ReadInt32BigEndian(header[8..]) is > FrameOverheadBytes and <= MaxFrameBytes and var size ? size : 0;

    internal static bool IsFrameValid(ReadOnlySpan<byte> frame) =>
        BinaryPrimitives.ReadUInt32BigEndian(frame[12..]) == Crc32C.Compute(frame[FrameHeaderBytes..]);
}
