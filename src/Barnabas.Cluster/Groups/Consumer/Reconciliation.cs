using System.Collections.Immutable;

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
    int TargetEpoch, ImmutableArray<TopicIdPartition> Target, ImmutableArray<TopicIdPartition>? Owned, Func<TopicIdPartition, bool> IsFree)
{
    /// <summary>Returns the member after this heartbeat, or the same instance if nothing changes.</summary>
    /// <param name="member">The member.</param>
    /// <param name="reads">Returns whether the member still subscribes to a partition's topic.</param>
    public ConsumerMember Next(ConsumerMember member, Func<TopicIdPartition, bool> reads) => member.Progress switch
    {
        MemberProgress.Stable when member.Epoch == TargetEpoch => HasLeft(member, reads) ? Towards(member) : member,
        MemberProgress.Unrevoked when !HasGivenUp(member.Revoking) => HasLeft(member, reads) ? RevokeMore(member, reads) : member,
        _ => Towards(member),
    };

    // The subscription has changed, and the target assignment does not reflect it yet.
    private static bool HasLeft(ConsumerMember member, Func<TopicIdPartition, bool> reads) =>
        member.Assigned.Any(held => !reads(held.At));

    private static ConsumerMember RevokeMore(ConsumerMember member, Func<TopicIdPartition, bool> reads) => member.MoveTo(
        member.Epoch,
        MemberProgress.Unrevoked,
        [.. member.Assigned.Where(held => reads(held.At))],
        [.. member.Revoking.Concat(member.Assigned.Where(held => !reads(held.At))).OrderBy(held => held.At)]);

    private ConsumerMember Towards(ConsumerMember member)
    {
        var kept = ImmutableArray.CreateBuilder<HeldPartition>();
        var revoking = ImmutableArray.CreateBuilder<HeldPartition>();
        foreach (var held in member.Assigned)
        {
            (Target.Has(held.At) ? kept : revoking).Add(held);
        }

        if (revoking.Count > 0 && !HasGivenUp(revoking))
        {
            return member.MoveTo(member.Epoch, MemberProgress.Unrevoked, kept.ToImmutable(), revoking.ToImmutable());
        }

        var isWaiting = false;
        var keptCount = kept.Count;
        foreach (var at in Target)
        {
            if (member.Assigned.Find(at) is not null)
            {
                continue;
            }

            if (IsFree(at))
            {
                kept.Add(new HeldPartition(at, TargetEpoch));
            }
            else
            {
                isWaiting = true;
            }
        }

        if (kept.Count > keptCount)
        {
            kept.Sort((a, b) => a.At.CompareTo(b.At));
        }

        return member.MoveTo(TargetEpoch, isWaiting ? MemberProgress.Unreleased : MemberProgress.Stable, kept.ToImmutable(), []);
    }

    // Partitions count as revoked only when the member reports an owned set without them.
    private bool HasGivenUp(IReadOnlyList<HeldPartition> revoking)
    {
        if (Owned is not { } owned)
        {
            return false;
        }

        foreach (var held in revoking)
        {
            if (owned.Has(held.At))
            {
                return false;
            }
        }

        return true;
    }
}
