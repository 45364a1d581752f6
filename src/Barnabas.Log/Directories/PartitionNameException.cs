namespace Barnabas.Log.Directories;

/// <summary>Thrown when one partition cannot have a directory with its name. The disk is healthy, and nothing has changed.</summary>
/// <param name="partition">The partition.</param>
/// <param name="message">The path, the reason and the remedy.</param>
public sealed class PartitionNameException(TopicPartition partition, string message) : IOException(message)
{
    /// <summary>The partition that cannot be created.</summary>
    public TopicPartition Partition => partition;
}
