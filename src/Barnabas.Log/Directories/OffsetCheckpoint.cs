using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Directories;

/// <summary>One entry of an offset checkpoint file.</summary>
public readonly record struct PartitionOffset(TopicPartition Partition, long Offset);

/// <summary>
/// Reads and writes files with one offset per partition, such as <c>recovery-point-offset-checkpoint</c>. Stateless; blocks.
/// </summary>
internal static class OffsetCheckpoint
{
    internal const string RecoveryPoints = "recovery-point-offset-checkpoint", LogStarts = "log-start-offset-checkpoint",
        HighWatermarks = "replication-offset-checkpoint", CleanerOffsets = "cleaner-offset-checkpoint";

    /// <summary>
    /// Returns the offsets in a file, or none if it is missing. A malformed file causes an <see cref="IOException"/>, as in Kafka.
    /// </summary>
    internal static Dictionary<TopicPartition, long> Read(IDisk disk, string path)
    {
        var offsets = new Dictionary<TopicPartition, long>();
        if (!disk.FileExists(path))
        {
            return offsets;
        }

        try
        {
            foreach (var line in CheckpointText.ParseEntries(SmallFile.Read(disk, path), path))
            {
                var fields = line.Split(' ');
                if (fields.Length != 3
                    || !int.TryParse(fields[1], NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
                    || !long.TryParse(fields[2], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var offset))
                {
                    throw new MalformedException($"{path}: expected a topic, a partition and an offset, but found '{line}'");
                }

                offsets[new TopicPartition(fields[0], partition)] = offset;
            }
        }
        catch (MalformedException e)
        {
            throw new IOException(e.Message, e);
        }

        return offsets;
    }

    /// <summary>Replaces the file atomically.</summary>
    internal static void Write(IDisk disk, string path, IReadOnlyCollection<PartitionOffset> offsets)
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"0\n{offsets.Count}\n");
        foreach (var (partition, offset) in offsets)
        {
            text.Append(CultureInfo.InvariantCulture, $"{partition.Topic} {partition.Partition} {offset}\n");
        }

        FaultPoint.Here("checkpoint.before-write");
        SmallFile.Replace(disk, path, Encoding.UTF8.GetBytes(text.ToString()));
        FaultPoint.Here("checkpoint.written");
    }
}
