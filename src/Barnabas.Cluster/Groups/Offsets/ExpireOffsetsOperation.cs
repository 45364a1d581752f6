using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Offsets;

/// <summary>Deletes expired offsets and groups, a limited number of groups per turn. Owned by the coordinator's loop.</summary>
internal sealed class ExpireOffsetsOperation(GroupCoordinator coordinator, IReadOnlyList<string>? groups = null, int next = 0)
    : InternalGroupOperation
{
    private const int GroupsPerDecision = 500;

    private IReadOnlyList<string>? _groups = groups;
    private int _next = next;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        _groups ??= [.. stateMachine.Groups.Select(group => group.Id)];
        var turn = new GroupContext(stateMachine, decision, stateMachine.AgeClockMs);
        var end = Math.Min(_groups.Count, _next + GroupsPerDecision);
        while (_next < end && OffsetExpiry.Expire(_groups[_next], turn))
        {
            _next++;
        }
    }

    /// <inheritdoc/>
    protected override void OnCompleted(ErrorCode error)
    {
        if (!coordinator.IsActive)
        {
            return;
        }

        if (error == ErrorCode.None && _next < _groups!.Count)
        {
            coordinator.SubmitLater(new ExpireOffsetsOperation(coordinator, _groups, _next));
        }
        else
        {
            coordinator.ScheduleExpiry();
        }
    }
}
