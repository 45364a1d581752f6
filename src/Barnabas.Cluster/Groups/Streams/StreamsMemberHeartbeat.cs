using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using ResponseTasks = StreamsGroupHeartbeatResponse.TaskIds;

/// <summary>
/// Processes a joining or regular heartbeat: updates the member, resolves the topology, bumps the group epoch, computes a new target
/// assignment, and reconciles the member. Owned by one decision.
/// </summary>
internal sealed class StreamsMemberHeartbeat
{
    private const short FirstVersionWithMissingTags = 1;

    // A status repeats names from the topology, and must fit in a string of the response.
    private const int MaxStatusLength = 8_000;

    private readonly StreamsGroup _group;
    private readonly StreamsGroupHeartbeatRequest _request;
    private readonly GroupCaller _caller;
    private readonly MetadataImage _image;
    private readonly GroupConfig _config;
    private readonly MembershipSettings _timeouts;
    private readonly StreamsSettings _settings;
    private readonly ImmutableArray<StreamsTask>? _owned;
    private readonly MemberLookup<StreamsMember> _found;
    private readonly List<StreamsStatus> _statuses = [];
    private StreamsTopology _topology = null!;
    private TopologyLayout _layout = null!;

    public StreamsMemberHeartbeat(
        StreamsGroup group, StreamsGroupHeartbeatRequest request, GroupCaller caller, GroupCoordinator coordinator)
    {
        (_group, _request, _caller, _image, _config) = (group, request, caller, coordinator.Image, coordinator.Config);
        _timeouts = MembershipSettings.From(_image, _config.Streams, group.Id);
        _settings = StreamsSettings.From(_image, _config.Streams, group.Id);
        _owned = request is { ActiveTasks: { } active, StandbyTasks: { } standby, WarmupTasks: { } warmup }
            ? TaskLists.From(active, standby, warmup, tasks => (tasks.SubtopologyId, tasks.Partitions))
            : null;
        _found = new MemberIdentity(request.MemberId, request.InstanceId, request.MemberEpoch)
            .Find(group, member => _owned?.All(task => member.Assigned.Find(task) is not null) == true);
    }

    private bool IsJoining => _request.MemberEpoch == 0;

    // The ID under which the group knows the member before this heartbeat.
    private string StoredId => _found.ReplacedId ?? _request.MemberId;

    /// <summary>Resolves the topology. Returns the error if the heartbeat is rejected; otherwise null.</summary>
    public GroupError? Validate()
    {
        if ((_found.Error ?? _group.CheckCapacity(StoredId, _config)) is { } error)
        {
            return error;
        }

        var (stored, sent) = (_group.Topology, _request.Topology is { } data ? StreamsTopology.From(data) : null);
        if (stored is not null && sent is not null && sent.Epoch >= stored.Epoch && !sent.IsSameAs(stored))
        {
            return GroupError.Invalid("The group has another topology. To change it, use a new application ID or delete the group.");
        }

        if ((stored ?? sent) is not { } topology)
        {
            return new GroupError(ErrorCode.FencedMemberEpoch, "The group has no topology. The member must rejoin.");
        }

        _topology = topology;
        _layout = stored is null ? TopologyLayout.Resolve(topology, _image) : _group.GetLayout(_image);
        return _layout.Error ?? (_layout.IsReady ? _owned?.Select(
            task => ValidateTask(task.Id)).FirstOrDefault(each => each is not null) : null);
    }

    /// <summary>Adds the records of a valid heartbeat to the decision.</summary>
    public StreamsHeartbeatResult Decide(in GroupContext turn)
    {
        var before = _found.ReplacedId is null ? _found.Member ?? new StreamsMember(_request.MemberId) : Replace(_found.Member!, turn);
        var member = ApplyRequest(before);
        var isChanged = !member.HasSameMetadataAs(before);
        if (isChanged)
        {
            turn.Decision.Add(member.CreateMetadataRecord(_group.Id));
        }

        if (_group.Topology is null)
        {
            turn.Decision.Add(new MembershipRecord(MembershipRecordType.StreamsTopology, _group.Id, null, _topology.Value));
        }

        if (member.TopologyEpoch < _topology.Epoch)
        {
            Report(
                StreamsStatusCode.StaleTopology,
                $"The member runs topology epoch {member.TopologyEpoch}, but the group has reached {_topology.Epoch}.");
        }

        UpdateSoftState(turn.Coordinator);

        // A static member that only restarts must not cause a rebalance.
        var epoch =
            NextEpoch(_found.Member is null || (_request.InstanceId is null ? isChanged : !member.HasSamePlacementAs(before)), turn);
        var (targetEpoch, target) = NextTarget(member, epoch, turn);
        var next = new TaskReconciliation(targetEpoch, target, _owned, task => _group.IsFree(task, member, StoredId)).Next(member);
        if (!next.HasSameAssignmentAs(member))
        {
            turn.Decision.Add(next.CreateAssignmentRecord(_group.Id));
            turn.Coordinator.Sessions.TrackRevocation(_group.Id, next);
        }

        turn.Coordinator.Sessions.Renew(_group.Id, next.Id, _timeouts.SessionTimeoutMs);
        return new StreamsHeartbeatResult(CreateResponse(before, next), _layout.MissingTopics);
    }

    private static List<ResponseTasks> ToResponse(StreamsMember member, TaskRole role) =>
        member.Tasks.BySubtopology(role, (id, partitions) => new ResponseTasks { SubtopologyId = id, Partitions = partitions });

    private GroupError? ValidateTask(TaskId task) =>
        !_layout.TaskCounts.TryGetValue(task.Subtopology, out var count)
            ? GroupError.Invalid($"The member reports a task of the unknown subtopology {task.Subtopology}.")
        : task.Partition < 0 || task.Partition >= count
            ? GroupError.Invalid(
                $"The member reports task {task.Subtopology}_{task.Partition}, but that subtopology has only {count} tasks.")
        : null;

    // Moves an absent static member's assignment to the sender's member ID.
    private StreamsMember Replace(StreamsMember absent, in GroupContext turn)
    {
        var returned = absent with { Id = _request.MemberId, Epoch = 0, PreviousEpoch = 0, Progress = MemberProgress.Stable };

        // The tombstones would stop the session of a member that returns with the same ID.
        if (returned.Id != absent.Id)
        {
            _group.AddMemberTombstones(absent.Id, turn);
        }

        turn.Decision.Add(returned.CreateMetadataRecord(_group.Id));
        turn.Decision.Add(TaskAssignment.CreateTargetRecord(_group.Id, returned.Id, _group.GetTarget(absent.Id) ?? []));
        turn.Decision.Add(returned.CreateAssignmentRecord(_group.Id));
        return returned;
    }

    private StreamsMember ApplyRequest(StreamsMember before) => before with
    {
        InstanceId = _request.InstanceId ?? before.InstanceId,
        RackId = _request.RackId ?? before.RackId,
        RebalanceTimeoutMs = _request.RebalanceTimeoutMs == -1 ? before.RebalanceTimeoutMs : _request.RebalanceTimeoutMs,
        TopologyEpoch = _request.Topology?.Epoch ?? before.TopologyEpoch,
        ProcessId = _request.ProcessId ?? before.ProcessId,
        Endpoint = _request.UserEndpoint is { } endpoint ? (endpoint.Host, endpoint.Port) : IsJoining ? null : before.Endpoint,
        Tags = _request.ClientTags is { } tags ? StreamsMember.SortTags(tags.Select(tag => (tag.Key, tag.Value))) : before.Tags,
        ClientId = _caller.ClientId,
        ClientHost = _caller.ClientHost,
    };

    private void UpdateSoftState(GroupCoordinator coordinator)
    {
        if (_request.TaskOffsets is not null || _request.TaskEndOffsets is not null)
        {
            // A join whose write failed leaves an entry without a member.
            foreach (var id in _group.Offsets.Count > _group.MemberCount ? _group.Offsets.Keys.Where(id => _group.Find(id) is null) : [])
            {
                _group.Offsets.Remove(id);
            }

            var known = _group.Offsets.GetValueOrDefault(_request.MemberId);
            _group.Offsets[_request.MemberId] =
                new ReportedOffsets(_request.TaskOffsets ?? known?.Offsets ?? [], _request.TaskEndOffsets ?? known?.EndOffsets ?? []);
        }

        if (_request.ShutdownApplication)
        {
            _group.ShutdownRequester ??= _request.MemberId;
        }

        if (_group.IsEmpty)
        {
            coordinator.InitialDelays.Start(_group.Id, _settings.InitialRebalanceDelayMs);
        }
    }

    private int NextEpoch(bool isMemberChanged, in GroupContext turn)
    {
        var validatedEpoch = _layout.IsReady ? _topology.Epoch : -1;
        var configs = _settings.GetAssignmentConfigs();
        var lastConfigs = _group.Metadata.LastAssignmentConfigs ?? [];
        var isUnchanged = !isMemberChanged && _layout.TopicsHash == _group.TopicsHash
            && validatedEpoch == _group.Metadata.ValidatedTopologyEpoch && configs.Count == lastConfigs.Count
            && configs.TrueForAll(config => lastConfigs.Exists(last => last.Key == config.Key && last.Value == config.Value));
        return isUnchanged ? _group.Epoch : _group.BumpEpoch(_layout.TopicsHash, validatedEpoch, configs, turn);
    }

    private (int Epoch, ImmutableArray<StreamsTask> Target) NextTarget(StreamsMember member, int epoch, in GroupContext turn)
    {
        if (turn.Coordinator.InitialDelays.IsRunning(_group.Id))
        {
            Report(StreamsStatusCode.AssignmentDelayed, "The new group waits for more members (streams.initial.rebalance.delay.ms).");
        }
        else if (epoch > _group.TargetEpoch && !_timeouts.AllowsAssignment(_group.TargetTimestampMs, turn.NowMs))
        {
            Report(StreamsStatusCode.AssignmentDelayed, "The previous assignment is too recent (streams.assignment.interval.ms).");
        }
        else if (epoch > _group.TargetEpoch)
        {
            var members = _group.GetMembersWith(member, _found.ReplacedId);
            var targets = new TaskAssignment(_group, _topology, _layout, _settings.StandbyReplicas)
                .Compute(members, id => _group.GetTarget(id == member.Id ? StoredId : id), epoch, turn);
            return (epoch, targets[members.IndexOf(member)]);
        }

        return (_group.TargetEpoch, _group.GetTarget(StoredId) ?? []);
    }

    private StreamsGroupHeartbeatResponse CreateResponse(StreamsMember before, StreamsMember member)
    {
        ReportGroupStatuses(member);
        var isReassigned = !member.Assigned.SequenceEqual(before.Assigned);
        var sendsTasks = IsJoining || isReassigned;
        if (member.Endpoint != before.Endpoint || (isReassigned && member.Endpoint is not null))
        {
            _group.EndpointEpoch++;
        }

        return new StreamsGroupHeartbeatResponse
        {
            MemberId = member.Id,
            MemberEpoch = member.Epoch,
            HeartbeatIntervalMs = _timeouts.HeartbeatIntervalMs,
            TaskOffsetIntervalMs = _settings.TaskOffsetIntervalMs,
            AcceptableRecoveryLag = _settings.AcceptableRecoveryLag,
            Status = _statuses.ConvertAll(status => new StreamsGroupHeartbeatResponse.StatusData
            {
                StatusCode = (sbyte)status.Code, StatusDetail = status.Detail[..Math.Min(status.Detail.Length, MaxStatusLength)],
            }),
            ActiveTasks = sendsTasks ? ToResponse(member, TaskRole.Active) : null,
            StandbyTasks = sendsTasks ? ToResponse(member, TaskRole.Standby) : null,
            WarmupTasks = sendsTasks ? ToResponse(member, TaskRole.Warmup) : null,

            // Replay creates a new group with epoch 0, because the epoch is soft state.
            EndpointInformationEpoch = _group.Topology is null ? 0 : _group.EndpointEpoch,
            PartitionsByUserEndpoint = _group.EndpointEpoch == _request.EndpointInformationEpoch
                ? null
                : EndpointPartitions.List(_group.GetMembersWith(member, _found.ReplacedId), _topology, _image),
        };
    }

    private void ReportGroupStatuses(StreamsMember member)
    {
        if (_layout.Status is { } status)
        {
            _statuses.Add(status);
        }

        if (_group.ShutdownRequester is { } requester)
        {
            Report(
                StreamsStatusCode.ShutdownApplication,
                $"Member {requester} has requested that all instances of the application shut down.");
        }

        var missingTags = _settings.RackAwareTags.Except(member.Tags.Select(tag => tag.Key)).ToList();
        if (missingTags.Count > 0 && _caller.Version >= FirstVersionWithMissingTags)
        {
            Report(
                StreamsStatusCode.MissingClientTags,
                $"The group expects the client tags {StreamsStatus.Summarize(missingTags)}. Set client.tag.NAME for each.");
        }
    }

    private void Report(StreamsStatusCode code, string detail) => _statuses.Add(new StreamsStatus(code, detail));
}
