using System.Text;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Directories;

/// <summary>The <c>partition.metadata</c> file, which holds the topic ID of a partition directory. Stateless; blocks.</summary>
internal static class PartitionMetadataFile
{
    private const string Version = "version: 0",
        IdKey = "topic_id: ";

    /// <summary>
    /// Returns the topic ID, or null if the file is missing or unparsable. <paramref name="isCorrupt"/> is set in the latter case.
    /// </summary>
    internal static Uuid? Read(IDisk disk, string directory, out bool isCorrupt)
    {
        var path = Path.Join(directory, SegmentNames.PartitionMetadata);
        isCorrupt = false;
        if (!disk.FileExists(path))
        {
            return null;
        }

        var lines = Encoding.UTF8.GetString(SmallFile.Read(disk, path)).Split('\n');
        foreach (var line in lines[0] == Version ? lines : [])
        {
            if (line.StartsWith(IdKey, StringComparison.Ordinal) && Uuid.TryParse(line[IdKey.Length..].Trim(), out var id))
            {
                return id;
            }
        }

        isCorrupt = true;
        return null;
    }

    /// <summary>Writes the file. Commit the batch before the first record is written.</summary>
    internal static void Write(SyncBatch batch, string directory, Uuid topicId) =>
        batch.Replace(Path.Join(directory, SegmentNames.PartitionMetadata), Encoding.UTF8.GetBytes($"{Version}\n{IdKey}{topicId}"));
}
