using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Admin;

/// <summary>Where a group goes on in one partition. Immutable.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="Partition">The partition's number.</param>
/// <param name="Offset">The next record to read.</param>
public readonly record struct GroupPosition(string Topic, int Partition, long Offset);

/// <summary>A group with all of its positions. Immutable.</summary>
/// <param name="GroupId">The group.</param>
/// <param name="MemberCount">Members that it has now.</param>
/// <param name="Positions">In order of topic and partition.</param>
public sealed record GroupPositions(string GroupId, int MemberCount, IReadOnlyList<GroupPosition> Positions);

/// <summary>
/// Lists the groups of one coordinator with their committed offsets, for those who watch them. Made on any thread, then owned by the
/// coordinator's loop.
/// </summary>
/// <param name="reply">Takes this coordinator's part; nothing where it does not lead.</param>
public sealed class ListPositionsOperation(Action<IReadOnlyList<GroupPositions>> reply)
    : GroupRequest<IReadOnlyList<GroupPositions>>(reply)
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator machine, Decision<GroupRecord> decision, long nowMs)
    {
        var groups = new List<GroupPositions>(machine.Groups.Count);
        foreach (var group in machine.Groups)
        {
            var positions = new List<GroupPosition>();
            foreach (var (topic, partitions) in machine.Offsets.Of(group.Id)?.Topics ?? [])
            {
                foreach (var (partition, stored) in partitions)
                {
                    positions.Add(new GroupPosition(topic, partition, stored.Value.Offset));
                }
            }

            groups.Add(new GroupPositions(group.Id, group.MemberCount, positions));
        }

        Response = groups;
    }

    /// <inheritdoc/>
    protected override IReadOnlyList<GroupPositions> Refusal(ErrorCode error) => [];
}
