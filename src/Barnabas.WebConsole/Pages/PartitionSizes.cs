using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.WebConsole.Pages;

/// <summary>The size of each partition's largest known replica. Immutable.</summary>
internal sealed class PartitionSizes
{
    private readonly Dictionary<TopicPartition, long> _bytes = [];

    public PartitionSizes(IEnumerable<LogDirInfo> dirs)
    {
        foreach (var replica in dirs.SelectMany(dir => dir.Replicas))
        {
            _bytes[replica.Partition] = Math.Max(replica.SizeBytes, _bytes.GetValueOrDefault(replica.Partition));
        }
    }

    /// <summary>Returns the size of a partition, or null if no broker has reported it.</summary>
    public long? Find(string topic, int partition) => _bytes.TryGetValue(new(topic, partition), out var bytes) ? bytes : null;

    /// <summary>Returns the size of a topic without its replication, or null if the size of a partition is unknown.</summary>
    public long? Find(TopicInfo topic) =>
        topic.Partitions.Aggregate((long?)0, (sum, partition) => sum + Find(topic.Name, partition.Partition));
}
