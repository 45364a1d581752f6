using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Groups.Assignors;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Shares;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>
/// Handles ShareGroupHeartbeat, with which a member joins, leaves, and receives its assignment. A partition is assigned only after its
/// state is initialized, which a heartbeat also starts. Created on any thread, then owned by the coordinator's loop.
/// </summary>
public sealed class ShareHeartbeatOperation(
    ShareGroupHeartbeatRequest request, GroupCaller caller, Action<ShareGroupHeartbeatResponse> reply)
    : GroupRequest<ShareGroupHeartbeatResponse>(reply)
{
    private GroupError? _error;
    private ShareStateChange? _initialization;

    private MemberIdentity Identity => new(request.MemberId, null, request.MemberEpoch);

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config)
    {
        _error = MemberIdChecks.Validate(request.GroupId, request.MemberId, null, request.RackId) ?? request switch
        {
            { MemberEpoch: 0, SubscribedTopicNames: null or [] } =>
                GroupError.Invalid("A joining member must subscribe to at least one topic."),
            { MemberEpoch: < GroupMember.LeaveEpoch } => GroupError.Invalid("The member epoch must be -1 or higher."),
            _ => null,
        };
        return _error?.Error ?? ErrorCode.None;
    }

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        var turn = new GroupContext(stateMachine, decision, nowMs);
        var isLeaving = request.MemberEpoch == GroupMember.LeaveEpoch;
        Response = stateMachine.Find(request.GroupId) switch
        {
            ShareGroup group => isLeaving ? Leave(group, turn) : HandleHeartbeat(group, turn),
            null when request.MemberEpoch == 0 => HandleHeartbeat(new ShareGroup(request.GroupId), turn),
            _ => CreateRejection(GroupError.NotFound(stateMachine, request.GroupId, ShareGroup.TypeName)),
        };
    }

    /// <inheritdoc/>
    protected override ShareGroupHeartbeatResponse CreateErrorResponse(ErrorCode error) =>
        CreateRejection(_error?.Error == error ? _error : new GroupError(error, null));

    /// <summary>Sends the initialization. If it fails, a later heartbeat repeats it.</summary>
    protected override void OnCommitted() => _initialization?.Send(static _ => { });

    /// <inheritdoc/>
    protected override void OnWriteFailed(ErrorCode error) => _initialization?.Cancel();

    private static ShareGroupHeartbeatResponse CreateRejection(GroupError error) =>
        new() { ErrorCode = error.Encodable.Error, ErrorMessage = error.Encodable.Message };

    // Adds the records of a new target assignment, and returns the target of one member.
    private static ImmutableArray<TopicIdPartition> Assign(
        ShareGroup group, ShareMember sender, int epoch, MetadataImage image, in GroupContext turn)
    {
        var members = group.GetMembersWith(sender);
        var targets = SimpleAssignor.Assign(
            members.ConvertAll(member => new AssignedMember(
                member.Id, null, member.RackId, [.. ShareGroup.GetTopics([member], image).Select(topic => topic.Id).Order()],
                group.GetTarget(member.Id) ?? [])),
            ShareGroup.GetTopics(members, image).SelectMany(group.Partitions.GetAssignable));
        foreach (var (member, target) in members.Zip(targets))
        {
            if (group.GetTarget(member.Id) is not { } before || !before.SequenceEqual(target))
            {
                var topics = PartitionLists.ByTopic(
                    target, (id, list) => new ShareGroupTargetAssignmentMemberValue.TopicPartition { TopicId = id, Partitions = list });
                var value = new ShareGroupTargetAssignmentMemberValue { TopicPartitions = topics };
                turn.Decision.Add(new MembershipRecord(MembershipRecordType.ShareTarget, group.Id, member.Id, value));
            }
        }

        turn.Decision.Add(group.CreateTargetEpochRecord(epoch, turn.NowMs));
        return targets[members.IndexOf(sender)];
    }

    private ShareGroupHeartbeatResponse Leave(ShareGroup group, in GroupContext turn)
    {
        if (Identity.FindExisting(group).Error is { } error)
        {
            return CreateRejection(error);
        }

        group.RemoveMember(request.MemberId, turn);
        return new ShareGroupHeartbeatResponse { MemberId = request.MemberId, MemberEpoch = request.MemberEpoch };
    }

    private ShareGroupHeartbeatResponse HandleHeartbeat(ShareGroup group, in GroupContext turn)
    {
        var found = Identity.Find(group, static _ => true);
        if ((group.CheckCapacity(request.MemberId, turn.Coordinator.Config) ?? found.Error) is { } error)
        {
            return CreateRejection(error);
        }

        // A partition stays assignable while its offset is being set, and a retry of that request would erase this member's progress.
        if (group.IsEmpty && turn.Coordinator.ShareState.IsBusy(group.Id)
            && group.Partitions.Initializing.Intersect(group.Partitions.Initialized).Any())
        {
            return CreateRejection(new GroupError(ErrorCode.CoordinatorLoadInProgress, "A change to the group's offsets is in progress."));
        }

        var before = found.Member ?? new ShareMember(request.MemberId);
        var member = before with
        {
            RackId = request.RackId ?? before.RackId,
            Topics = request.SubscribedTopicNames is { } names ? MemberRecords.SortNames(names) : before.Topics,
            ClientId = caller.ClientId,
            ClientHost = caller.ClientHost,
        };
        if (!member.HasSameMetadataAs(before))
        {
            turn.Decision.Add(member.CreateMetadataRecord(group.Id));
        }

        var (image, settings) = (turn.Coordinator.Image, group.GetSettings(turn.Coordinator));
        var isResubscribed = !member.Topics.SequenceEqual(before.Topics);
        var (epoch, uninitialized) = CheckTopics(group, member, isResubscribed, image, turn);
        var (targetEpoch, target) = epoch > group.TargetEpoch && settings.AllowsAssignment(group.TargetTimestampMs, turn.NowMs)
            ? (epoch, Assign(group, member, epoch, image, turn))
            : (group.TargetEpoch, group.GetTarget(member.Id) ?? []);
        if (member.Epoch != targetEpoch || epoch != group.Epoch)
        {
            member = Reconcile(group, member, targetEpoch, target, image, turn);
        }

        Initialize(group, uninitialized, epoch, image, turn);
        turn.Coordinator.Sessions.Renew(group.Id, member.Id, settings.SessionTimeoutMs);
        return CreateResponse(member, !member.Assigned.SequenceEqual(before.Assigned), settings);
    }

    // Returns the group epoch after this heartbeat, and the partitions to initialize now.
    private static (int Epoch, List<TopicIdPartition> Uninitialized) CheckTopics(
        ShareGroup group, ShareMember member, bool isResubscribed, MetadataImage image, in GroupContext turn)
    {
        if (!isResubscribed && group.Watch.IsUnchanged(image))
        {
            return (group.Epoch, []);
        }

        var topics = ShareGroup.GetTopics(group.GetMembersWith(member), image);
        var hash = TopicHash.HashGroup(topics, image);
        var missing =
            topics.SelectMany(StatePartitions.GetAll).Where(each => !group.Partitions.Initialized.ContainsPartition(each)).ToList();
        var uninitialized = turn.Coordinator.ShareState.IsBusy(group.Id) ? [] : missing;

        // A retry gets a higher state epoch, so that a late arrival of the earlier attempt cannot reset state that is in use.
        var isRetry = uninitialized.Exists(each => group.Partitions.Initializing.ContainsPartition(each));
        var isTargetCurrent = group.TargetEpoch >= group.Epoch;
        if (isResubscribed || hash != group.TopicsHash || isRetry || (isTargetCurrent && !group.IsAssigned(topics)))
        {
            group.Watch.Reset();
            return (group.BumpEpoch(hash, turn), uninitialized);
        }

        if (missing.Count == 0 && isTargetCurrent)
        {
            group.Watch.MarkChecked(image);
        }

        return (group.Epoch, uninitialized);
    }

    private static ShareMember Reconcile(
        ShareGroup group, ShareMember member, int targetEpoch, ImmutableArray<TopicIdPartition> target, MetadataImage image,
        in GroupContext turn)
    {
        var subscribed = ShareGroup.GetTopics([member], image).Select(topic => topic.Id).ToHashSet();
        var next = member with
        {
            Epoch = targetEpoch,
            PreviousEpoch = member.Epoch == targetEpoch ? member.PreviousEpoch : member.Epoch,
            Assigned = target.RemoveAll(partition => !subscribed.Contains(partition.TopicId)),
        };
        if (!next.HasSameAssignmentAs(member))
        {
            turn.Decision.Add(next.CreateAssignmentRecord(group.Id));
        }

        return next;
    }

    private void Initialize(ShareGroup group, List<TopicIdPartition> partitions, int epoch, MetadataImage image, in GroupContext turn)
    {
        if (partitions.Count == 0)
        {
            return;
        }

        // A partition that was added to a topic in use is read from its start, whatever share.auto.offset.reset says.
        var topicsInUse = group.Partitions.Initialized.Select(partition => partition.TopicId).ToHashSet();
        turn.Decision.Add(group.Partitions.WithInitializing(partitions).CreateRecord(group.Id, image));
        _initialization = turn.Coordinator.ShareState.Begin(group.Id, partitions.ConvertAll(each => ShareStateRequest.Initialize(
            new SharePartitionKey(group.Id, each.TopicId, each.Partition), epoch, topicsInUse.Contains(each.TopicId) ? 0 : -1)));
    }

    // A member sends its subscription again when it does not know the result of its previous heartbeat.
    private ShareGroupHeartbeatResponse CreateResponse(ShareMember member, bool isReassigned, MembershipSettings settings) => new()
    {
        MemberId = member.Id,
        MemberEpoch = member.Epoch,
        HeartbeatIntervalMs = settings.HeartbeatIntervalMs,
        Assignment = !isReassigned && request.SubscribedTopicNames is null ? null : new ShareGroupHeartbeatResponse.AssignmentData
        {
            TopicPartitions = PartitionLists.ByTopic(
                member.Assigned, (id, list) => new ShareGroupHeartbeatResponse.TopicPartitions { TopicId = id, Partitions = list }),
        },
    };
}
