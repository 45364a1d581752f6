using System.Buffers.Binary;
using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>The header of a record batch in message format 2.</summary>
internal readonly record struct Batch(long BaseOffset, uint Crc, int Attributes, int Records)
{
    private const int HeaderBytes = 61;

    /// <summary>0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.</summary>
    public int Codec => Attributes & 7;

    /// <summary>Reads the batch headers of all segments of a partition, in order.</summary>
    public static List<Batch> ReadFromFolder(string folder)
    {
        var batches = new List<Batch>();
        foreach (var bytes in LiveFolder.Read(() => Directory.GetFiles(folder, "*.log").Order().Select(File.ReadAllBytes).ToList()))
        {
            for (var at = 0; IsBatch(bytes, at, out var length); at += length)
            {
                batches.Add(ReadHeader(bytes, at));
            }
        }

        return batches;
    }

    /// <summary>Returns the headers of everything in a request that looks like a batch. The result can include false positives.</summary>
    public static IEnumerable<Batch> FindInFrame(byte[] frame)
    {
        for (var at = 0; at < frame.Length; at++)
        {
            if (IsBatch(frame, at, out _))
            {
                yield return ReadHeader(frame, at);
            }
        }
    }

    private static bool IsBatch(byte[] bytes, int at, out int length)
    {
        length = 0;
        if (at + HeaderBytes > bytes.Length || bytes[at + 16] != 2)
        {
            return false;
        }

        length = 12 + BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(at + 8));
        return length >= HeaderBytes && length <= bytes.Length - at;
    }

    private static Batch ReadHeader(byte[] bytes, int at) =>
        new(
            BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(at)),
            BinaryPrimitives.ReadUInt32BigEndian(bytes.AsSpan(at + 17)),
            BinaryPrimitives.ReadInt16BigEndian(bytes.AsSpan(at + 21)),
            BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(at + 57))
        );
}
