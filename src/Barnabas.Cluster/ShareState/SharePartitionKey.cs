using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Topics;

namespace Barnabas.Cluster.ShareState;

/// <summary>Identifies a share partition: one share group's view of one topic partition. Immutable.</summary>
public readonly record struct SharePartitionKey(string GroupId, Uuid TopicId, int Partition)
{
    /// <summary>The topic that stores the state of all share partitions.</summary>
    public const string StateTopic = TopicNames.ShareGroupState;

    /// <summary>
    /// Returns whether a FindCoordinator key has the form <c>group:topicId:partition</c>. The group ID may contain colons.
    /// </summary>
    public static bool TryParse(string text, out SharePartitionKey key)
    {
        key = default;
        if (
            text.Split(':') is not [_, .., var topic, var partition]
            || !Uuid.TryParse(topic, out var topicId)
            || !int.TryParse(partition, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var index)
        )
        {
            return false;
        }

        key = new SharePartitionKey(text[..^(topic.Length + partition.Length + 2)], topicId, index);
        return !string.IsNullOrWhiteSpace(key.GroupId);
    }

    /// <summary>Returns the FindCoordinator key, whose hash selects the partition of <see cref="StateTopic"/>.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{GroupId}:{TopicId}:{Partition}");
}
