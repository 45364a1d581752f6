using System.IO.Compression;
using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>Decompresses MariaDB's compressed statements, rows and column values. Stateless.</summary>
internal static class Zlib
{
    private const int ChunkBytes = 64 * 1024,
        MaxRetainedBytes = 4 << 20;
    private const byte MethodMask = 0xF0,
        ZlibMethod = 0x80,
        NoWrapperFlag = 0x08,
        LengthBytesMask = 0x07;

    /// <summary>Replaces the content of <paramref name="output"/> with the original bytes, and returns them.</summary>
    /// <param name="input">A header byte, the big-endian original length, and the compressed data.</param>
    /// <param name="output">The buffer, which grows with the data and not with the declared length.</param>
    /// <exception cref="InvalidDataException">The data is invalid, or differs from the declared length.</exception>
    public static unsafe ReadOnlyMemory<byte> Inflate(ReadOnlySpan<byte> input, ByteWriter output)
    {
        var fields = new FieldReader(input);
        var header = fields.ReadByte();
        var length = fields.ReadBigEndian(header & LengthBytesMask);
        if ((header & MethodMask) != ZlibMethod || length > MySqlSession.MaxPacketBytes || fields.IsEmpty)
        {
            throw new InvalidDataException($"compressed data has the header {header} and declares {length} bytes");
        }

        output.Release(MaxRetainedBytes);
        fixed (byte* start = fields.Remaining)
        {
            using var source = new UnmanagedMemoryStream(start, fields.Remaining.Length);
            using Stream stream =
                (header & NoWrapperFlag) != 0
                    ? new DeflateStream(source, CompressionMode.Decompress)
                    : new ZLibStream(source, CompressionMode.Decompress);
            try
            {
                // One more byte than declared reveals data that is too long.
                while (
                    Math.Min((int)length + 1 - output.Length, ChunkBytes) is > 0 and var wanted
                    && stream.Read(output.GetSpan(wanted)[..wanted]) is > 0 and var read
                )
                {
                    output.Advance(read);
                }
            }
            catch (IOException error)
            {
                throw new InvalidDataException("compressed data is invalid", error);
            }
        }

        return output.Length == (int)length
            ? output.WrittenMemory
            : throw new InvalidDataException($"compressed data does not have the declared {length} bytes");
    }
}
