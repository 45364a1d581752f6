using System.Collections.Immutable;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Groups.Streams.Placement;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

/// <summary>Computes a streams group's target assignment. Immutable; valid for one decision.</summary>
/// <param name="Group">The group as replayed.</param>
/// <param name="Topology">The topology after this decision.</param>
/// <param name="Plan">The resolved topology. Unless it is ready, no member gets a task.</param>
/// <param name="StandbyReplicas">The number of standby tasks for each stateful task.</param>
internal sealed record TaskAssignment(StreamsGroup Group, StreamsTopology Topology, TopologyPlan Plan, int StandbyReplicas)
{
    public static MembershipRecord CreateTargetRecord(string groupId, string memberId, ImmutableArray<StreamsTask> tasks)
    {
        return new MembershipRecord(
            MembershipRecordType.StreamsTarget,
            groupId,
            memberId,
            new StreamsGroupTargetAssignmentMemberValue
            {
                ActiveTasks = Write(TaskRole.Active),
                StandbyTasks = Write(TaskRole.Standby),
                WarmupTasks = Write(TaskRole.Warmup),
            }
        );

        List<StreamsGroupTargetAssignmentMemberValue.TaskIds> Write(TaskRole role) =>
            tasks.BySubtopology(role, (id, partitions) =>
                new StreamsGroupTargetAssignmentMemberValue.TaskIds { SubtopologyId = id, Partitions = partitions }
            );
    }

    /// <summary>Returns each member's sorted tasks, in member order.</summary>
    /// <param name="members">The members after this decision.</param>
    /// <param name="getTarget">Returns a member's previous target.</param>
    public ImmutableArray<StreamsTask>[] Compute(List<StreamsMember> members, Func<string, ImmutableArray<StreamsTask>?> getTarget)
    {
        var candidates = members.ConvertAll(each => new TaskCandidate(each.ProcessId, getTarget(each.Id) ?? [], GetOffsets(each.Id)));
        var subtopologies = Topology.Subtopologies.Select(each => new SubtopologyTasks(
            each.SubtopologyId,
            Plan.TaskCounts.GetValueOrDefault(each.SubtopologyId),
            each.StateChangelogTopics.Count > 0
        ));
        return TaskAssignor.Assign(candidates, [.. subtopologies], StandbyReplicas);

        IEnumerable<(TaskId, long)> GetOffsets(string memberId) =>
            (Group.Offsets.GetValueOrDefault(memberId)?.Offsets ?? []).Select(each =>
                (new TaskId(each.SubtopologyId, each.Partition), each.Offset)
            );
    }
}

/// <summary>
/// The initial rebalance delays of streams groups. A group that was empty waits for more members, because moving a task is expensive. Soft
/// state, owned by the coordinator's loop.
/// </summary>
internal sealed class InitialDelays(GroupCoordinator coordinator)
{
    private readonly Dictionary<string, LoopTimer> _timers = [];

    public bool IsRunning(string groupId) => _timers.ContainsKey(groupId);

    /// <summary>Starts a delay, unless it is zero or already running. The group is assigned when it ends.</summary>
    public void Start(string groupId, int delayMs)
    {
        if (delayMs > 0 && !IsRunning(groupId))
        {
            var timer = _timers[groupId] = new LoopTimer(coordinator.Loop, () =>
            {
                _timers.Remove(groupId);
                coordinator.Submit(new AssignOperation(groupId));
            });
            timer.Set(delayMs);
        }
    }

    public void StopAll()
    {
        foreach (var timer in _timers.Values)
        {
            timer.Cancel();
        }

        _timers.Clear();
    }

    /// <summary>Computes the first assignment. If its write fails, the next heartbeat repeats the work.</summary>
    private sealed class AssignOperation(string groupId) : InternalGroupOperation
    {
        public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
        {
            if (
                stateMachine.Find(groupId) is StreamsGroup { IsEmpty: false, Topology: { } topology } group
                && group.Epoch > group.TargetEpoch
            )
            {
                var image = stateMachine.Image;
                var settings = StreamsSettings.From(image, stateMachine.Config.Streams, groupId);
                var members = group.Members.ToList();
                var targets = new TaskAssignment(group, topology, group.GetPlan(image), settings.StandbyReplicas).Compute(
                    members,
                    group.GetTarget
                );
                group.AddTargetRecords(members, targets, group.GetTarget, group.Epoch, new GroupContext(stateMachine, decision, nowMs));
            }
        }
    }
}
