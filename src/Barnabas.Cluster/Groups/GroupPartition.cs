using Barnabas.Cluster.Topics;

namespace Barnabas.Cluster.Groups;

/// <summary>Identifies the offsets topic.</summary>
public static class GroupPartition
{
    /// <summary>The topic that stores all groups and committed offsets.</summary>
    public const string Topic = TopicNames.ConsumerOffsets;
}
