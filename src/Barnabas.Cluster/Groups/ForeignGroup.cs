using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups;

/// <summary>
/// A share group or streams group in a log that Kafka wrote. Barnabas lists the group, rejects changes to it, and preserves its records.
/// Owned by the coordinator's loop.
/// </summary>
internal sealed class ForeignGroup(string id, ForeignKind kind) : Group(id)
{
    /// <summary>The member IDs, sorted so that nothing depends on hash codes.</summary>
    public SortedSet<string> Members { get; } = new(StringComparer.Ordinal);

    public ForeignKind Kind { get; } = kind;

    /// <inheritdoc/>
    public override string Type => Kind switch
    {
        ForeignKind.Share => "share",
        _ => "streams",
    };

    /// <inheritdoc/>
    public override string StateName => IsEmpty ? "Empty" : "Stable";

    /// <inheritdoc/>
    public override string ProtocolTypeName => Type;

    /// <inheritdoc/>
    public override int MemberCount => Members.Count;

    /// <inheritdoc/>
    public override bool CanDelete => false;

    /// <summary>Applies a share group or streams group record to the coordinator's groups.</summary>
    public static void Replay(GroupCoordinator coordinator, ForeignRecord record)
    {
        var group = coordinator.Find(record.GroupId) as ForeignGroup;
        if (!record.IsTombstone)
        {
            // A member's record can precede the group's record.
            if (group is null)
            {
                coordinator.Put(group = new ForeignGroup(record.GroupId, record.Kind));
            }

            if (record.MemberId is not null)
            {
                group.Members.Add(record.MemberId);
            }
        }
        else if (record.MemberId is not null)
        {
            group?.Members.Remove(record.MemberId);
        }
        else if (group?.Kind == record.Kind)
        {
            // The kind is compared because the group may already have changed to another protocol.
            coordinator.Remove(record.GroupId);
        }
    }

    /// <summary>Never called, because <see cref="CanDelete"/> is false.</summary>
    public override void AddTombstones(Decision<GroupRecord> decision) => Check.That(CanDelete);

    /// <summary>Always true: the subscriptions are unknown, so the offsets must not expire.</summary>
    public override bool Subscribes(string topic) => true;
}
