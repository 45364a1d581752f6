using System.Collections.Immutable;
using Barnabas.Cluster.Groups.Assignors;
using Barnabas.Cluster.Groups.Consumer.Patterns;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>
/// Processes one member's heartbeat: updates its subscription, bumps the group epoch, computes a new target assignment, and reconciles the
/// member. Owned by one decision.
/// </summary>
internal sealed class MemberHeartbeat(
    ConsumerGroup group, MemberLookup<ConsumerMember> found, ConsumerGroupHeartbeatRequest request, GroupCaller caller,
    ConsumerGroupMemberMetadataValue.ClassicMemberMetadataData? classic = null)
{
    private readonly ConsumerMember _before = found.Member!;
    private ConsumerMember _member = found.Member!;
    private GroupTopics? _topics;

    /// <summary>The member after this heartbeat.</summary>
    public ConsumerMember Member => _member;

    /// <summary>Adds the heartbeat's records to the decision. Returns the error if the heartbeat is rejected; otherwise null.</summary>
    public GroupError? Decide(in GroupContext turn)
    {
        _member = ApplyRequest();
        if (PatternUse.Validate(group, _before, _member) is { } error)
        {
            return error;
        }

        if (group.Find(_member.Id) is null && found.ReplacedId is null || !_member.HasSameMetadataAs(_before))
        {
            turn.Decision.Add(MemberRecords.CreateMetadataRecord(group.Id, _member));
        }

        PatternUse.Drop(group, _before, _member, turn);
        var isChanged = !_member.Topics.SequenceEqual(_before.Topics) || _member.Pattern != _before.Pattern;
        var settings = group.GetSettings(turn.Coordinator);
        var epoch = NextEpoch(turn);
        var (targetEpoch, target) = NextTarget(epoch, settings, turn);
        Reconcile(targetEpoch, target, isChanged, turn);
        turn.Coordinator.Sessions.Renew(group.Id, _member.Id, classic?.SessionTimeoutMs ?? settings.SessionTimeoutMs);
        PatternUse.Refresh(group, _member, caller.CanDescribe, turn);
        return null;
    }

    public ConsumerGroupHeartbeatResponse CreateResponse(GroupCoordinator coordinator) => new()
    {
        MemberId = _member.Id,
        MemberEpoch = _member.Epoch,
        HeartbeatIntervalMs = group.GetSettings(coordinator).HeartbeatIntervalMs,
        Assignment = IsFullRequest || !PartitionLists.SamePartitions(_before.Assigned, _member.Assigned)
            ? new ConsumerGroupHeartbeatResponse.AssignmentData
            {
                TopicPartitions = PartitionLists.ByTopic(
                    _member.Assigned, held => held.Partition,
                    (id, list) => new ConsumerGroupHeartbeatResponse.TopicPartitions { TopicId = id, Partitions = list }),
            }
            : null,
    };

    // A member sends a full heartbeat when it does not know the result of its previous heartbeat, so the response carries its full
    // assignment.
    private bool IsFullRequest => request.MemberEpoch == 0
        || (request.RebalanceTimeoutMs != -1 && (request.SubscribedTopicNames is not null || request.SubscribedTopicRegex is not null)
            && request.TopicPartitions is not null);

    private ConsumerMember ApplyRequest() => _before with
    {
        InstanceId = request.InstanceId ?? _before.InstanceId,
        RackId = request.RackId ?? _before.RackId,
        RebalanceTimeoutMs = request.RebalanceTimeoutMs == -1 ? _before.RebalanceTimeoutMs : request.RebalanceTimeoutMs,
        ServerAssignor = request.ServerAssignor ?? _before.ServerAssignor,
        Topics = request.SubscribedTopicNames is { } names ? MemberRecords.SortNames(names) : _before.Topics,
        Pattern = request.SubscribedTopicRegex ?? _before.Pattern,
        ClientId = caller.ClientId,
        ClientHost = caller.ClientHost,
        Classic = classic,
    };

    private int NextEpoch(in GroupContext turn)
    {
        var image = turn.Coordinator.Image;
        var bumpsEpoch = !_member.Topics.SequenceEqual(_before.Topics) || PatternUse.BumpsEpoch(group, _before, _member);
        if (!bumpsEpoch && group.Watch.IsUnchanged(image))
        {
            return group.Epoch;
        }

        _topics = GroupTopics.Resolve(group, group.GetMembersWith(_member, found.ReplacedId), image);
        if (!bumpsEpoch && _topics.Hash(image) == group.TopicsHash)
        {
            group.Watch.MarkChecked(image);
            return group.Epoch;
        }

        return GroupEpoch.Bump(group, _topics, turn);
    }

    private (int Epoch, ImmutableArray<TopicIdPartition> Target) NextTarget(int epoch, MembershipSettings settings, in GroupContext turn)
    {
        if (epoch <= group.TargetEpoch || !settings.AllowsAssignment(group.TargetTimestampMs, turn.NowMs))
        {
            return (group.TargetEpoch, GetTarget(_member.Id) ?? []);
        }

        var members = group.GetMembersWith(_member, found.ReplacedId);
        _topics ??= GroupTopics.Resolve(group, members, turn.Coordinator.Image);
        var name = group.PreferredAssignor(group.Find(found.ReplacedId ?? _before.Id), _member)
            ?? turn.Coordinator.Config.Consumer.Assignors[0];
        var assignor = ConsumerAssignor.Find(name) ?? UniformAssignor.Instance;
        var target = ConsumerTargetAssignment.Compute(group, epoch, members, GetTarget, _topics, assignor, _member.Id, turn);
        return (epoch, target);
    }

    private void Reconcile(int targetEpoch, ImmutableArray<TopicIdPartition> target, bool isChanged, in GroupContext turn)
    {
        if (_member.IsReconciled(targetEpoch) && !isChanged)
        {
            return;
        }

        // Ignore target partitions of topics that the member no longer subscribes to.
        _topics ??= GroupTopics.Resolve(group, [_member], turn.Coordinator.Image);
        var ids = _topics.GetTopicIds(_member);
        var reconciliation = new Reconciliation(
            targetEpoch,
            [.. target.Where(at => ids.BinarySearch(at.TopicId) >= 0)],
            request.TopicPartitions is { } owned ? PartitionLists.From(owned) : null,
            group.IsFree);
        var next = reconciliation.Next(_member, at => ids.BinarySearch(at.TopicId) >= 0);
        if (next.HasSameAssignmentAs(_member))
        {
            return;
        }

        _member = next;
        turn.Decision.Add(MemberRecords.CreateAssignmentRecord(group.Id, _member));
        turn.Coordinator.Sessions.TrackRevocation(group.Id, _member);
    }

    private ImmutableArray<TopicIdPartition>? GetTarget(string memberId) =>
        group.GetTarget(memberId == _member.Id && found.ReplacedId is { } replaced ? replaced : memberId);
}
