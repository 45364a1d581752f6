using Barnabas.Base.Seams;
using Barnabas.Log.Batches;
using Barnabas.Log.Indexes;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Inspection;

/// <summary>
/// Verifies the offset indexes of a log against its data, and the format of its time indexes. Broker startup performs only quick
/// plausibility checks. Stateless; blocks.
/// </summary>
public static class IndexCheck
{
    /// <summary>Returns the paths of the invalid index files, skipping the last <paramref name="skipLastSegments"/> segments.</summary>
    public static IReadOnlyList<string> Run(IDisk disk, string directory, int skipLastSegments)
    {
        var invalid = new List<string>();
        var files = disk.List(directory).Select(entry => entry.Name).ToHashSet(StringComparer.Ordinal);
        var segmentFiles = files
            .Where(name => SegmentNames.TryParse(name, SegmentNames.Data, out _))
            .Order(StringComparer.Ordinal)
            .ToList();
        foreach (var name in segmentFiles.SkipLast(skipLastSegments))
        {
            SegmentNames.TryParse(name, SegmentNames.Data, out var baseOffset);
            var offsets = SegmentNames.GetPath(directory, baseOffset, SegmentNames.OffsetIndex);
            if (files.Contains(Path.GetFileName(offsets)) && !MatchesData(disk, offsets, Path.Join(directory, name), baseOffset))
            {
                invalid.Add(offsets);
            }

            var times = SegmentNames.GetPath(directory, baseOffset, SegmentNames.TimeIndex);
            if (files.Contains(Path.GetFileName(times)) && TimeIndex.FromBytes(SmallFile.Read(disk, times)) is null)
            {
                invalid.Add(times);
            }
        }

        return invalid;
    }

    // Each entry must point to the start of the batch that ends with its offset.
    private static bool MatchesData(IDisk disk, string path, string dataPath, long baseOffset)
    {
        var bytes = SmallFile.Read(disk, path);
        if (OffsetIndex.FromBytes(bytes) is not { } index)
        {
            return false;
        }

        using var data = disk.Open(dataPath, FileOpen.Read);
        Span<byte> header = stackalloc byte[StoredBatch.HeaderBytes];
        for (var i = 0; i < index.Count; i++)
        {
            var (relativeOffset, position) = OffsetIndex.ReadEntry(bytes.AsSpan(i * OffsetIndex.EntryBytes));
            var bytesRead = data.Read(header, position);
            if (!StoredBatch.TryRead(header[..bytesRead], out var batch) || batch.LastOffset != baseOffset + relativeOffset)
            {
                return false;
            }
        }

        return true;
    }
}
