using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Groups.Share;

namespace Barnabas.Cluster.Groups.Offsets;

/// <summary>Decides which committed offsets have expired.</summary>
internal static class OffsetExpiry
{
    /// <summary>
    /// Adds tombstones for the group's expired offsets, and for the group if it has no offsets or members left. Returns false if the
    /// decision is full and more may remain.
    /// </summary>
    public static bool Expire(string groupId, in GroupContext turn)
    {
        var coordinator = turn.Coordinator;
        if (coordinator.Find(groupId) is not { } group)
        {
            return true;
        }

        var hasRemaining = coordinator.Offsets.Pending.HasAny(groupId);
        foreach (var (topic, partitions) in coordinator.Offsets.Find(groupId)?.Topics ?? [])
        {
            foreach (var (partition, stored) in partitions)
            {
                if (
                    !HasExpired(group, topic, stored.Value, turn.NowMs, coordinator.Config.OffsetsRetentionMs)
                    || coordinator.Offsets.Pending.Contains(groupId, topic, partition)
                )
                {
                    hasRemaining = true;
                }
                else if (turn.Decision.Count >= coordinator.Config.MaxRecordsPerDecision)
                {
                    return false;
                }
                else
                {
                    turn.Decision.Add(new OffsetRecord(groupId, topic, partition, null));
                }
            }
        }

        // A share group's progress is stored by the share coordinator, and never expires.
        if (!hasRemaining && group.CanDelete && group is not ShareGroup)
        {
            group.AddTombstones(turn.Decision);
        }

        return true;
    }

    private static bool HasExpired(Group group, string topic, CommittedOffset offset, long nowMs, long retentionMs)
    {
        var unusedSinceMs = group is ClassicGroup classic
            ? GetUnusedSinceMs(classic, topic, offset)
            : GetUnusedSinceMs(group, topic, offset);
        if (unusedSinceMs is not { } unusedMs)
        {
            return false;
        }

        return offset.ExpireTimestampMs >= 0 ? nowMs >= offset.ExpireTimestampMs : nowMs - unusedMs >= retentionMs;
    }

    private static long? GetUnusedSinceMs(Group group, string topic, CommittedOffset offset) =>
        group.Subscribes(topic) ? null : offset.CommitTimestampMs;

    // Returns when the offset became unused, or null if it may still be in use.
    private static long? GetUnusedSinceMs(ClassicGroup group, string topic, CommittedOffset offset)
    {
        if (group.ProtocolType is null)
        {
            return offset.CommitTimestampMs;
        }

        if (group.State == ClassicState.Empty)
        {
            return group.StateTimestampMs < 0 ? offset.CommitTimestampMs : group.StateTimestampMs;
        }

        // Never expire during a rebalance: a returning member would lose its position.
        return group.State == ClassicState.Stable && group.HasConsumers && !group.Subscribes(topic) ? offset.CommitTimestampMs : null;
    }
}
