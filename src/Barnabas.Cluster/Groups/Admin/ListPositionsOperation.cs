using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Admin;

/// <summary>A group's committed offset for one partition: the next record to read. Immutable.</summary>
public readonly record struct GroupPosition(string Topic, int Partition, long Offset);

/// <summary>A group's type, state, member count and committed offsets, ordered by topic and partition. Immutable.</summary>
public sealed record GroupPositions(string GroupId, string Type, string State, int MemberCount, IReadOnlyList<GroupPosition> Positions)
{
    /// <summary>The topics that the members consume, with or without a committed offset.</summary>
    public IReadOnlyList<string> ConsumedTopics { get; init; } = [];
}

/// <summary>
/// Lists one coordinator's groups with their committed offsets, for monitoring. Created on any thread, then owned by the coordinator's
/// loop.
/// </summary>
/// <param name="reply">Receives the groups, or an empty list if the coordinator is not active.</param>
public sealed class ListPositionsOperation(Action<IReadOnlyList<GroupPositions>> reply) : GroupRequest<IReadOnlyList<GroupPositions>>(reply)
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        var groups = new List<GroupPositions>(stateMachine.Groups.Count);
        foreach (var group in stateMachine.Groups)
        {
            var positions = new List<GroupPosition>();
            foreach (var (topic, partitions) in stateMachine.Offsets.Find(group.Id)?.Topics ?? [])
            {
                foreach (var (partition, stored) in partitions)
                {
                    positions.Add(new GroupPosition(topic, partition, stored.Value.Offset));
                }
            }

            groups.Add(
                new GroupPositions(group.Id, group.Type, group.StateName, group.MemberCount, positions)
                {
                    ConsumedTopics = [.. group.ConsumedTopics],
                }
            );
        }

        Response = groups;
    }

    /// <inheritdoc/>
    protected override IReadOnlyList<GroupPositions> CreateErrorResponse(ErrorCode error) => [];
}
