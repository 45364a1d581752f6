using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>Bumps a consumer group's epoch. Stateless.</summary>
internal static class GroupEpoch
{
    /// <summary>Adds the record of the next group epoch, with the hash of the resulting topics, and returns that epoch.</summary>
    public static int Bump(ConsumerGroup group, GroupTopics topics, in GroupContext turn)
    {
        if (group.HasTopicsRecord)
        {
            turn.Decision.Add(new ConsumerTopicsRecord(group.Id, IsTombstone: true));
        }

        var epoch = group.Epoch + 1;
        turn.Decision.Add(
            new ConsumerEpochRecord(
                group.Id,
                new ConsumerGroupMetadataValue { Epoch = epoch, MetadataHash = topics.Hash(turn.Coordinator.Image) }
            )
        );
        return epoch;
    }
}
