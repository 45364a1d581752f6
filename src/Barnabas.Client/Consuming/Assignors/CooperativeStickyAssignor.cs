using System.Buffers.Binary;

namespace Barnabas.Client.Consuming.Assignors;

/// <summary>
/// A sticky assignor whose members keep their partitions during a rebalance. A partition that moves is left unassigned in the first round,
/// so that its owner revokes it, and is assigned in the second. Stateless.
/// </summary>
internal sealed class CooperativeStickyAssignor : StickyAssignor
{
    public override string Name => "cooperative-sticky";

    public override bool IsCooperative => true;

    public override byte[]? WriteUserData(IReadOnlyList<TopicPartition> owned, int generation)
    {
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, generation);
        return bytes;
    }

    /// <summary>Older clients report their generation only in the user data.</summary>
    public override GroupMember ReadUserData(GroupMember member, ReadOnlyMemory<byte>? userData) =>
        member.Generation < 0 && userData is { Length: sizeof(int) } bytes
            ? member with
            {
                Generation = BinaryPrimitives.ReadInt32BigEndian(bytes.Span),
            }
            : member;

    public override List<TopicPartition>[] Assign(AssignorInput group)
    {
        // Claims from an old generation count too, because that member may still be consuming the partition.
        var owners = new Dictionary<TopicPartition, int>();
        for (var member = 0; member < group.Members.Count; member++)
        {
            foreach (var partition in group.Members[member].Owned)
            {
                owners[partition] = owners.TryGetValue(partition, out var claimant) && claimant != member ? -1 : member;
            }
        }

        var assigned = base.Assign(group);
        for (var member = 0; member < assigned.Length; member++)
        {
            assigned[member].RemoveAll(partition => owners.TryGetValue(partition, out var owner) && owner != member);
        }

        return assigned;
    }
}
