using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using Draft = GroupDraft<StreamsMember, StreamsTask>;

/// <summary>Applies an accepted heartbeat to a streams group. Owned by the coordinator's loop.</summary>
internal sealed class StreamsHeartbeat(
    GroupCoordinator coordinator,
    StreamsGroup group,
    StreamsGroupHeartbeatRequest request,
    GroupCaller caller,
    StreamsAdmission admission,
    MetadataImage image
)
{
    private const short FirstVersionWithMissingTags = 1;

    private readonly StreamsSettings _settings = StreamsSettings.From(image, coordinator.Config.Streams, group.Id);
    private readonly StreamsMember _before = admission.Found.Member ?? new StreamsMember(request.MemberId);

    private bool IsJoin => request.MemberEpoch == 0;

    /// <summary>Adds the records, and returns the response.</summary>
    public StreamsGroupHeartbeatResponse Apply(in GroupContext turn)
    {
        UpdateSoftState();
        var draft = CreateDraft(turn);
        UpdateEpoch(draft, turn);
        if (draft.IsTargetDue(turn.NowMs) && !coordinator.InitialDelays.IsRunning(group.Id))
        {
            var assignment = new TaskAssignment(group, admission.Topology, admission.Plan, _settings.StandbyReplicas);
            draft.SetTargets(assignment.Compute(draft.Members, draft.GetPreviousTarget), turn);
        }

        var reconciliation = new TaskReconciliation(draft.TargetEpoch, draft.Target, admission.Owned, task =>
            group.IsFree(task, draft.Sender, draft.StoredId)
        );
        draft.Complete(reconciliation.Next(draft.Sender), turn);

        var hasOtherTasks = !draft.Sender.Tasks.SequenceEqual(_before.Tasks);
        if (draft.Sender.Endpoint != _before.Endpoint || (hasOtherTasks && draft.Sender.Endpoint is not null))
        {
            group.EndpointEpoch++;
        }

        // The response that had the tasks may have been lost. Unless they are repeated, the group is stable while no member runs them.
        var reportsOtherTasks = admission.Owned is { } owned && !owned.SequenceEqual(draft.Sender.Tasks);
        return CreateResponse(draft, includesTasks: IsJoin || hasOtherTasks || reportsOtherTasks);
    }

    /// <summary>Drops the soft state of a join that failed, or passes it to the group object that the replay of a join created.</summary>
    public void OnWriteEnded()
    {
        if (!IsJoin || coordinator.Find(group.Id) is not StreamsGroup replayed)
        {
            return;
        }

        if (replayed.Find(request.MemberId) is null)
        {
            replayed.Offsets.Remove(request.MemberId);
            replayed.ShutdownRequester = replayed.IsEmpty ? null : replayed.ShutdownRequester;
        }
        else if (group.Offsets.TryGetValue(request.MemberId, out var offsets))
        {
            replayed.Offsets.TryAdd(request.MemberId, offsets);
            replayed.ShutdownRequester ??= request.ShutdownApplication ? request.MemberId : null;
        }
    }

    private void UpdateSoftState()
    {
        // A static member may have lost its state directory while it was away.
        var known = admission.Found.ReplacedId is null ? group.Offsets.GetValueOrDefault(request.MemberId) : null;
        group.Offsets[request.MemberId] = new ReportedOffsets(
            request.TaskOffsets ?? known?.Offsets ?? [],
            request.TaskEndOffsets ?? known?.EndOffsets ?? []
        );
        group.ShutdownRequester ??= request.ShutdownApplication ? request.MemberId : null;
        if (group.IsEmpty)
        {
            coordinator.InitialDelays.Start(group.Id, _settings.InitialRebalanceDelayMs);
        }
    }

    private Draft CreateDraft(in GroupContext turn)
    {
        var sender = _before.WithClient(caller, request.InstanceId, request.RackId, request.RebalanceTimeoutMs) with
        {
            TopologyEpoch = request.Topology?.Epoch ?? _before.TopologyEpoch,
            ProcessId = request.ProcessId ?? _before.ProcessId,
            Endpoint =
                request.UserEndpoint is { } endpoint ? (endpoint.Host, endpoint.Port)
                : IsJoin ? null
                : _before.Endpoint,
            Tags = request.ClientTags is { } tags ? StreamsMember.SortTags(tags.Select(tag => (tag.Key, tag.Value))) : _before.Tags,
        };
        if (admission.Found.ReplacedId is not null)
        {
            sender = sender with { Id = request.MemberId, Epoch = 0, PreviousEpoch = 0, Progress = MemberProgress.Stable };
        }

        if (sender.Id == _before.Id)
        {
            return new Draft(group, sender, admission.Found.Member, replacedId: null, turn);
        }

        // The member ID is part of the keys, so all records of a static member move to its new ID.
        group.AddMemberTombstones(_before.Id, turn);
        var draft = new Draft(group, sender, recorded: null, _before.Id, turn);
        turn.Decision.Add(TaskAssignment.CreateTargetRecord(group.Id, sender.Id, draft.Target));
        return draft;
    }

    // Records the inputs of the assignor that belong to the whole group.
    private void UpdateEpoch(Draft draft, in GroupContext turn)
    {
        if (group.Topology is null)
        {
            turn.Decision.Add(new MembershipRecord(MembershipRecordType.StreamsTopology, group.Id, null, admission.Topology.Value));
        }

        // A static member may restart at another address without causing a rebalance.
        var isSameMember =
            admission.Found.Member is not null
            && (request.InstanceId is null ? _before.HasSameMetadataAs(draft.Sender) : _before.HasSamePlacementAs(draft.Sender));
        var hash = admission.Plan.TopicsHash;
        var validatedEpoch = admission.Plan.IsReady ? admission.Topology.Epoch : -1;
        var configs = _settings.GetAssignmentConfigs();
        var hasSameConfigs = configs
            .Select(each => (each.Key, each.Value))
            .ToHashSet()
            .SetEquals((group.Metadata.LastAssignmentConfigs ?? []).Select(each => (each.Key, each.Value)));
        if (!isSameMember || !hasSameConfigs || hash != group.TopicsHash || validatedEpoch != group.Metadata.ValidatedTopologyEpoch)
        {
            draft.Epoch = group.BumpEpoch(hash, validatedEpoch, configs, turn);
        }
    }

    private StreamsGroupHeartbeatResponse CreateResponse(Draft draft, bool includesTasks)
    {
        return new StreamsGroupHeartbeatResponse
        {
            MemberId = draft.Sender.Id,
            MemberEpoch = draft.Sender.Epoch,
            HeartbeatIntervalMs = draft.Settings.HeartbeatIntervalMs,
            TaskOffsetIntervalMs = _settings.TaskOffsetIntervalMs,
            AcceptableRecoveryLag = _settings.AcceptableRecoveryLag,
            Status = [.. GetStatuses(draft).Select(status => status.ToResponse())],
            ActiveTasks = GetTasks(TaskRole.Active),
            StandbyTasks = GetTasks(TaskRole.Standby),
            WarmupTasks = GetTasks(TaskRole.Warmup),

            // The object that replay creates for a new group counts from 0.
            EndpointInformationEpoch = coordinator.Find(group.Id) == group ? group.EndpointEpoch : 0,
            PartitionsByUserEndpoint =
                request.EndpointInformationEpoch == group.EndpointEpoch
                    ? null
                    : EndpointPartitions.List(draft.Members, admission.Topology, image),
        };

        List<StreamsGroupHeartbeatResponse.TaskIds>? GetTasks(TaskRole role) =>
            !includesTasks
                ? null
                : draft.Sender.Tasks.BySubtopology(role, (id, partitions) =>
                    new StreamsGroupHeartbeatResponse.TaskIds { SubtopologyId = id, Partitions = partitions }
                );
    }

    private IEnumerable<StreamsStatus> GetStatuses(Draft draft)
    {
        if (coordinator.InitialDelays.IsRunning(group.Id))
        {
            yield return new(
                StreamsStatusCode.AssignmentDelayed,
                "The new group waits for more members (streams.initial.rebalance.delay.ms)."
            );
        }
        else if (draft.IsTargetOutdated)
        {
            yield return new(
                StreamsStatusCode.AssignmentDelayed,
                "The previous assignment is too recent (streams.assignment.interval.ms)."
            );
        }

        if (admission.Plan.Status is { } status)
        {
            yield return status;
        }

        if (
            caller.Version >= FirstVersionWithMissingTags
            && _settings.RackAwareTags.Except(draft.Sender.Tags.Select(tag => tag.Key)).ToList() is [_, ..] missing
        )
        {
            yield return new(
                StreamsStatusCode.MissingClientTags,
                $"The group expects the client tags {StreamsStatus.Summarize(missing)}. Set client.tag.NAME for each."
            );
        }

        if (group.ShutdownRequester is { } requester)
        {
            yield return new(
                StreamsStatusCode.ShutdownApplication,
                $"Member {requester} has requested that all instances of the application shut down."
            );
        }

        if (draft.Sender.TopologyEpoch < admission.Topology.Epoch)
        {
            yield return new(
                StreamsStatusCode.StaleTopology,
                $"The member runs topology epoch {draft.Sender.TopologyEpoch}, but the group has reached {admission.Topology.Epoch}."
            );
        }
    }
}
