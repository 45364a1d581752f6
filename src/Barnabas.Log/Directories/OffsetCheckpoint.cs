using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Directories;

/// <summary>One entry of an offset checkpoint file.</summary>
public readonly record struct PartitionOffset(TopicPartition Partition, long Offset);

/// <summary>
/// Reads and writes files with one offset per partition, such as <c>recovery-point-offset-checkpoint</c>. Stateless; blocks.
/// </summary>
internal static class OffsetCheckpoint
{
    internal const string RecoveryPoints = "recovery-point-offset-checkpoint",
        LogStarts = "log-start-offset-checkpoint",
        HighWatermarks = "replication-offset-checkpoint",
        CleanerOffsets = "cleaner-offset-checkpoint",
        DurableEnds = "barnabas-durable-offsets";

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
            var topic = "";
            foreach (var line in CheckpointText.ParseEntries(SmallFile.Read(disk, path), path))
            {
                var fields = line.Split(' ');
                if (
                    fields.Length != 3
                    || !int.TryParse(fields[1], NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
                    || !long.TryParse(fields[2], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var offset)
                )
                {
                    throw new MalformedException($"{path}: expected a topic, a partition and an offset, but found '{line}'");
                }

                topic = fields[0] == topic ? topic : fields[0]; // The partitions of a topic share one string.
                offsets[new TopicPartition(topic, partition)] = offset;
            }
        }
        catch (MalformedException e)
        {
            throw new CorruptLogException(e.Message, e);
        }

        return offsets;
    }

    /// <summary>Replaces the file atomically.</summary>
    internal static void Write(IDisk disk, string path, IEnumerable<PartitionOffset> offsets)
    {
        // The entries are formatted after a gap for the header, whose count is known only afterwards.
        const int MaxHeaderBytes = 16,
            MaxNumbersBytes = 40;
        using var text = new ByteWriter();
        text.Take(MaxHeaderBytes);
        var count = 0;
        foreach (var (partition, offset) in offsets)
        {
            text.WriteUtf8(partition.Topic);
            Utf8.TryWrite(text.GetSpan(MaxNumbersBytes), CultureInfo.InvariantCulture, $" {partition.Partition} {offset}\n", out var size);
            text.Advance(size);
            count++;
        }

        var header = Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"0\n{count}\n"));
        header.CopyTo(text.At(MaxHeaderBytes - header.Length, header.Length));
        FaultPoint.Here("checkpoint.before-write");
        SmallFile.Replace(disk, path, text.Written[(MaxHeaderBytes - header.Length)..]);
        FaultPoint.Here("checkpoint.written");
    }
}
