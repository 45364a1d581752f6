using System.Collections.Immutable;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using TaskOffset = StreamsGroupHeartbeatRequest.TaskOffset;

/// <summary>The changelog offsets of the task state that a member has on disk, as it last reported them. Immutable.</summary>
internal sealed record ReportedOffsets(List<TaskOffset> Offsets, List<TaskOffset> EndOffsets)
{
    /// <summary>Estimates the memory of a list of task offsets.</summary>
    public static long Measure(List<TaskOffset>? offsets) =>
        offsets?.Sum(offset => GroupSizes.ItemBytes + StateSize.Measure(offset.SubtopologyId)) ?? 0;

    /// <summary>Estimates the memory of both lists.</summary>
    public long Measure() => Measure(Offsets) + Measure(EndOffsets);
}

/// <summary>A streams group: its topology, its members and their tasks. Owned by the coordinator's loop.</summary>
internal sealed class StreamsGroup(string id) : HeartbeatGroup<StreamsMember, StreamsTask>(id)
{
    public const string TypeName = "streams";

    private readonly Dictionary<TaskId, List<(StreamsMember Member, TaskRole Role)>> _holders = [];
    private TopologyPlan? _plan;

    /// <summary>The topology, or null before the first member has joined.</summary>
    public StreamsTopology? Topology { get; private set; }

    /// <summary>The record of the last epoch bump.</summary>
    public StreamsGroupMetadataValue Metadata { get; private set; } = new();

    /// <summary>The member that asked all members to shut down, until the group is empty. Soft state.</summary>
    public string? ShutdownRequester { get; set; }

    /// <summary>Changes whenever members need a new list of the endpoints for interactive queries. Soft state.</summary>
    public int EndpointEpoch { get; set; }

    /// <summary>The task offsets by member ID. Soft state.</summary>
    public Dictionary<string, ReportedOffsets> Offsets { get; } = [];

    /// <inheritdoc/>
    public override string Type => TypeName;

    /// <inheritdoc/>
    public override string StateName => !IsEmpty && Topology?.Epoch != Metadata.ValidatedTopologyEpoch ? "NotReady" : base.StateName;

    /// <summary>Applies a streams group record to the coordinator's groups.</summary>
    public static void Replay(GroupCoordinator coordinator, MembershipRecord record)
    {
        if (FindForReplay(coordinator, record, record.Value is null, id => new StreamsGroup(id)) is not { } group)
        {
            return;
        }

        if (record.Value is null)
        {
            group.ReplayTombstone(record, coordinator);
        }
        else
        {
            group.ReplayValue(record.MemberId!, record.Value);
        }
    }

    /// <summary>Resolves the stored topology, which must exist. The result is cached until the topics change.</summary>
    public TopologyPlan GetPlan(MetadataImage image)
    {
        if (_plan is null || !Watch.IsUnchanged(image))
        {
            _plan = TopologyPlanner.Plan(Topology!, image);
            Watch.MarkChecked(image);
        }

        return _plan;
    }

    /// <summary>
    /// Whether a member may receive a task. An active task has one owner, and a process holds a task at most once, because its members
    /// share a state directory. Tasks pending revocation count as held.
    /// </summary>
    /// <param name="task">The task and its role.</param>
    /// <param name="member">The member.</param>
    /// <param name="storedId">The ID under which the group knows the member.</param>
    public bool IsFree(StreamsTask task, StreamsMember member, string storedId) =>
        !_holders.TryGetValue(task.Id, out var holders)
        || !holders.Exists(holder =>
            holder.Member.Id != storedId
            && (holder.Member.ProcessId == member.ProcessId || (holder.Role == TaskRole.Active && task.Role == TaskRole.Active))
        );

    /// <inheritdoc/>
    public override bool Subscribes(string topic) => !IsEmpty && Topology?.FindReader(topic) is not null;

    /// <inheritdoc/>
    public override bool HasOwnedSince(string memberId, string topic, TopicIdPartition partition, int memberEpoch)
    {
        if (Topology?.FindReader(topic) is not { } subtopology || Find(memberId) is not { } member)
        {
            return false;
        }

        var task = new StreamsTask(new TaskId(subtopology, partition.Partition), TaskRole.Active);
        return (member.Assigned.Find(task) ?? member.Revoking.Find(task))?.Epoch <= memberEpoch;
    }

    /// <inheritdoc/>
    public override long? MeasureMember(string memberId, string? instanceId) =>
        base.MeasureMember(memberId, instanceId) + (Offsets.GetValueOrDefault(memberId)?.Measure() ?? 0);

    /// <inheritdoc/>
    public override StateSize Measure()
    {
        var taskBytes = ((long)_holders.Count * 2 * GroupSizes.ItemBytes) + Offsets.Values.Sum(reported => reported.Measure());
        return base.Measure().Plus(new StateSize(Topology?.SizeBytes ?? 0, taskBytes));
    }

    /// <inheritdoc/>
    public override void AddTombstones(Decision<GroupRecord> decision)
    {
        decision.Add(new MembershipRecord(MembershipRecordType.StreamsTargetEpoch, Id));
        decision.Add(new MembershipRecord(MembershipRecordType.StreamsEpoch, Id));
        decision.Add(new MembershipRecord(MembershipRecordType.StreamsTopology, Id));
    }

    /// <inheritdoc/>
    public override void RemoveMember(string memberId, in GroupContext turn)
    {
        AddMemberTombstones(memberId, turn);
        var epoch = BumpEpoch(TopicsHash, Metadata.ValidatedTopologyEpoch, Metadata.LastAssignmentConfigs ?? [], turn);
        if (MemberCount == 1)
        {
            turn.Decision.Add(CreateTargetEpochRecord(epoch, timestampMs: 0));
        }
    }

    /// <inheritdoc/>
    public override void OnLoaded(GroupCoordinator coordinator)
    {
        base.OnLoaded(coordinator);

        // The members know an epoch of the previous coordinator. Counting from 0 could repeat it, and so withhold a changed list.
        if (Members.Any(member => member.Endpoint is not null))
        {
            EndpointEpoch = (int)(coordinator.Loop.NowWallMs % (int.MaxValue / 2));
        }
    }

    public void AddMemberTombstones(string memberId, in GroupContext turn)
    {
        turn.Decision.Add(new MembershipRecord(MembershipRecordType.StreamsCurrent, Id, memberId));
        turn.Decision.Add(new MembershipRecord(MembershipRecordType.StreamsTarget, Id, memberId));
        turn.Decision.Add(new MembershipRecord(MembershipRecordType.StreamsMember, Id, memberId));
    }

    /// <summary>Adds the record of the next group epoch, and returns that epoch.</summary>
    public int BumpEpoch(
        long topicsHash,
        int validatedTopologyEpoch,
        List<StreamsGroupMetadataValue.LastAssignmentConfig> configs,
        in GroupContext turn
    )
    {
        turn.Decision.Add(
            new MembershipRecord(
                MembershipRecordType.StreamsEpoch,
                Id,
                null,
                new StreamsGroupMetadataValue
                {
                    Epoch = Epoch + 1,
                    MetadataHash = topicsHash,
                    ValidatedTopologyEpoch = validatedTopologyEpoch,
                    LastAssignmentConfigs = configs,
                    StoredDescriptionTopologyEpoch = Metadata.StoredDescriptionTopologyEpoch,
                    FailedDescriptionTopologyEpoch = Metadata.FailedDescriptionTopologyEpoch,
                }
            )
        );
        return Epoch + 1;
    }

    /// <inheritdoc/>
    public override GroupRecord CreateTargetRecord(string memberId, ImmutableArray<StreamsTask> target) =>
        TaskAssignment.CreateTargetRecord(Id, memberId, target);

    /// <inheritdoc/>
    public override GroupRecord CreateTargetEpochRecord(int epoch, long timestampMs) =>
        new MembershipRecord(
            MembershipRecordType.StreamsTargetEpoch,
            Id,
            null,
            new StreamsGroupTargetAssignmentMetadataValue { AssignmentEpoch = epoch, AssignmentTimestamp = timestampMs }
        );

    /// <inheritdoc/>
    protected override MembershipConfig GetConfig(GroupConfig config) => config.Streams;

    /// <inheritdoc/>
    protected override void Count(StreamsMember member, int delta)
    {
        foreach (var (task, _) in member.Assigned.Concat(member.Revoking))
        {
            if (!_holders.TryGetValue(task.Id, out var holders))
            {
                _holders[task.Id] = holders = [];
            }

            if (delta > 0)
            {
                holders.Add((member, task.Role));
            }
            else
            {
                holders.RemoveAll(holder => holder.Member.Id == member.Id);
            }

            if (holders.Count == 0)
            {
                _holders.Remove(task.Id);
            }
        }
    }

    private void ReplayValue(string memberId, IMessage value)
    {
        switch (value)
        {
            case StreamsGroupMetadataValue group:
                Metadata = group;
                Epoch = group.Epoch;
                TopicsHash = group.MetadataHash;
                break;
            case StreamsGroupTargetAssignmentMetadataValue target:
                TargetEpoch = target.AssignmentEpoch;
                TargetTimestampMs = target.AssignmentTimestamp;
                break;
            case StreamsGroupTopologyValue topology:
                Topology = new StreamsTopology(topology);
                _plan = null;
                break;
            case StreamsGroupMemberMetadataValue member:
                Put((Find(memberId) ?? new StreamsMember(memberId)).With(member));
                break;
            case StreamsGroupCurrentMemberAssignmentValue current:
                Put((Find(memberId) ?? new StreamsMember(memberId)).With(current));
                break;
            case StreamsGroupTargetAssignmentMemberValue target:
                Targets[memberId] = TaskLists.From(target.ActiveTasks, target.StandbyTasks, target.WarmupTasks, tasks =>
                    (tasks.SubtopologyId, tasks.Partitions)
                );
                break;
        }
    }

    private void ReplayTombstone(MembershipRecord record, GroupCoordinator coordinator)
    {
        switch (record.Type)
        {
            case MembershipRecordType.StreamsEpoch:
                coordinator.Remove(Id);
                break;
            case MembershipRecordType.StreamsTopology:
                Topology = null;
                break;
            case MembershipRecordType.StreamsMember when Find(record.MemberId!) is { } member:
                Remove(member.Id);
                Offsets.Remove(member.Id);
                coordinator.Sessions.Remove(Id, member.Id);
                EndpointEpoch += member.Endpoint is null ? 0 : 1;
                ShutdownRequester = IsEmpty ? null : ShutdownRequester;
                break;
            case MembershipRecordType.StreamsCurrent when Find(record.MemberId!) is { } member:
                Put(member with { Epoch = GroupMember.LeaveEpoch, PreviousEpoch = GroupMember.LeaveEpoch, Assigned = [], Revoking = [] });
                break;
            case MembershipRecordType.StreamsTarget:
                Targets.Remove(record.MemberId!);
                break;
        }
    }
}
