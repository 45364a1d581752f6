using System.Buffers.Binary;

namespace Barnabas.Compare.Workloads.Outages.Lab;

/// <summary>Damages the files of a stopped node. Stateless.</summary>
internal static class FileDamage
{
    /// <summary>Returns the segments of the partitions whose folders match a pattern, in order and without the empty ones.</summary>
    public static string[] ListSegments(string data, string pattern) =>
        [
            .. from folder in Directory.GetDirectories(data, pattern)
            from segment in Directory.GetFiles(folder, "*.log")
            where new FileInfo(segment).Length > 0
            orderby segment
            select segment,
        ];

    /// <summary>Flips a bit in the last record of the batch in the middle of a segment, and removes the file from the page cache.</summary>
    public static void FlipBit(string segment)
    {
        var (bytes, end) = (File.ReadAllBytes(segment), 0);
        while (end < bytes.Length / 2)
        {
            end += 12 + BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(end + 8));
        }

        bytes[end - 4] ^= 1;
        File.WriteAllBytes(segment, bytes);
        Linux.Evict(segment);
    }

    /// <summary>Removes the second half of a segment.</summary>
    public static void Halve(string segment)
    {
        using var file = File.OpenWrite(segment);
        file.SetLength(file.Length / 2);
    }

    /// <summary>Deletes all files with the base offset of a segment, as an operator who needs space does.</summary>
    public static void Delete(string segment) =>
        Array.ForEach(Directory.GetFiles(Path.GetDirectoryName(segment)!, $"{Path.GetFileNameWithoutExtension(segment)}.*"), File.Delete);
}
