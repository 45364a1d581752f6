namespace Barnabas.Histories.Model;

/// <summary>A period in which a group member believed that it owned a partition. Immutable.</summary>
/// <param name="Member">The member.</param>
/// <param name="Group">The member's group.</param>
/// <param name="Partition">The partition.</param>
/// <param name="From">When the assignment callback started, or the heartbeat response arrived.</param>
/// <param name="To">When the member started to revoke the partition, learned of its loss, or started to close.</param>
/// <param name="EndedBy">Revoked or Lost, or null if no callback ended the period.</param>
/// <param name="FirstEpoch">The first epoch of known ownership, or <see cref="Entry.NoEpoch"/>.</param>
/// <param name="LastEpoch">The last epoch of known ownership.</param>
public sealed record Ownership(
    string Member,
    string Group,
    string Partition,
    long From,
    long To,
    Operation? EndedBy,
    int FirstEpoch,
    int LastEpoch
);
