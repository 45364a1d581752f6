using System.Collections.Immutable;
using Barnabas.Cluster.Groups.Members;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>
/// Moves a member toward its target assignment: it revokes partitions, advances to the target epoch, and then receives the partitions that
/// others have released. An owned partition is never assigned to another member. Immutable.
/// </summary>
/// <param name="TargetEpoch">The epoch of the target assignment.</param>
/// <param name="Target">The member's target partitions, sorted.</param>
/// <param name="Owned">The sorted partitions that the member reports as owned, or null if it did not report them.</param>
/// <param name="IsFree">Returns whether no member owns a partition.</param>
internal readonly record struct Reconciliation(
    int TargetEpoch,
    ImmutableArray<TopicIdPartition> Target,
    ImmutableArray<TopicIdPartition>? Owned,
    Func<TopicIdPartition, bool> IsFree
)
{
    /// <summary>Returns the member after this heartbeat, or the same instance if nothing changes.</summary>
    /// <param name="member">The member.</param>
    /// <param name="isSubscribed">Returns whether the member still subscribes to a partition's topic.</param>
    public ConsumerMember Next(ConsumerMember member, Func<TopicIdPartition, bool> isSubscribed) =>
        member.Progress switch
        {
            MemberProgress.Stable when member.Epoch == TargetEpoch => HasUnsubscribedPartitions(member, isSubscribed)
                ? AdvanceToTarget(member)
                : member,
            MemberProgress.Unrevoked when !HasRevoked(member.Revoking) => HasUnsubscribedPartitions(member, isSubscribed)
                ? RevokeMore(member, isSubscribed)
                : member,
            _ => AdvanceToTarget(member),
        };

    // True if the member's subscription has changed and its assignment does not reflect that yet.
    private static bool HasUnsubscribedPartitions(ConsumerMember member, Func<TopicIdPartition, bool> isSubscribed) =>
        member.Assigned.Any(held => !isSubscribed(held.Partition));

    private static ConsumerMember RevokeMore(ConsumerMember member, Func<TopicIdPartition, bool> isSubscribed) =>
        member.MoveTo(
            member.Epoch,
            MemberProgress.Unrevoked,
            [.. member.Assigned.Where(held => isSubscribed(held.Partition))],
            [.. member.Revoking.Concat(member.Assigned.Where(held => !isSubscribed(held.Partition))).OrderBy(held => held.Partition)]
        );

    private ConsumerMember AdvanceToTarget(ConsumerMember member)
    {
        var kept = ImmutableArray.CreateBuilder<HeldPartition>();
        var revoking = ImmutableArray.CreateBuilder<HeldPartition>();
        foreach (var held in member.Assigned)
        {
            (Target.ContainsPartition(held.Partition) ? kept : revoking).Add(held);
        }

        if (revoking.Count > 0 && !HasRevoked(revoking))
        {
            return member.MoveTo(member.Epoch, MemberProgress.Unrevoked, kept.ToImmutable(), revoking.ToImmutable());
        }

        var isWaiting = false;
        var keptCount = kept.Count;
        foreach (var partition in Target)
        {
            if (member.Assigned.Find(partition) is not null)
            {
                continue;
            }

            // The group still counts the partitions whose revocation this heartbeat confirms.
            if (IsFree(partition) || member.Revoking.Find(partition) is not null)
            {
                kept.Add(new HeldPartition(partition, TargetEpoch));
            }
            else
            {
                isWaiting = true;
            }
        }

        if (kept.Count > keptCount)
        {
            kept.Sort((a, b) => a.Partition.CompareTo(b.Partition));
        }

        return member.MoveTo(TargetEpoch, isWaiting ? MemberProgress.Unreleased : MemberProgress.Stable, kept.ToImmutable(), []);
    }

    // Partitions count as revoked only when the member reports its owned partitions and they are not among them.
    private bool HasRevoked(IReadOnlyList<HeldPartition> revoking)
    {
        if (Owned is not { } owned)
        {
            return false;
        }

        foreach (var held in revoking)
        {
            if (owned.ContainsPartition(held.Partition))
            {
                return false;
            }
        }

        return true;
    }
}
