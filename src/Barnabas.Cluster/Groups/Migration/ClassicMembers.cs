using Barnabas.Base;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Migration;

using ClassicMetadata = ConsumerGroupMemberMetadataValue.ClassicMemberMetadataData;

/// <summary>Serves classic-protocol members of a consumer group. Stateless.</summary>
internal static class ClassicMembers
{
    private const short FirstVersionWithKnownMemberId = 4;

    /// <summary>
    /// Handles JoinGroup as a full heartbeat. The response has the member epoch as its generation and no leader; the assignment comes with
    /// SyncGroup.
    /// </summary>
    public static JoinGroupResponse Join(ConsumerGroup group, JoinGroupRequest request, GroupCaller caller, in GroupContext turn)
    {
        if (request.ProtocolType != ClassicProtocolCodec.ProtocolType || request.Protocols.Count == 0 || !HasCommonProtocol(group, request))
        {
            return CreateRejection(ErrorCode.InconsistentGroupProtocol, request.MemberId);
        }

        if (ClassicProtocolCodec.ReadSubscription(request.Protocols[0].Metadata) is not { } subscription)
        {
            return CreateRejection(ErrorCode.UnknownServerError, "");
        }

        var memberId = request.MemberId.Length == 0 ? turn.Coordinator.NewUuid().ToString() : request.MemberId;
        if (group.CheckCapacity(memberId, request.GroupInstanceId, turn.Coordinator.Config) is { } full)
        {
            return CreateRejection(full.Error, request.MemberId);
        }

        if (request.MemberId.Length == 0 && request.GroupInstanceId is null && caller.Version >= FirstVersionWithKnownMemberId)
        {
            return CreateRejection(ErrorCode.MemberIdRequired, memberId);
        }

        var found = Find(group, request, memberId, turn);
        if (found.Error is { } error)
        {
            return CreateRejection(error.Error, request.MemberId);
        }

        var heartbeat = new ConsumerGroupHeartbeatRequest
        {
            GroupId = group.Id,
            MemberId = memberId,
            InstanceId = request.GroupInstanceId,
            RackId = subscription.RackId,
            RebalanceTimeoutMs = caller.Version < 1 ? request.SessionTimeoutMs : request.RebalanceTimeoutMs,
            SubscribedTopicNames = subscription.Topics,
            TopicPartitions = ClassicProtocolCodec.GetOwnedPartitions(subscription, turn.Coordinator.Image),
        };
        var classic = new ClassicMetadata
        {
            SessionTimeoutMs = request.SessionTimeoutMs,
            SupportedProtocols = request.Protocols.ConvertAll(protocol => new ConsumerGroupMemberMetadataValue.ClassicProtocol
            {
                Name = protocol.Name,
                Metadata = protocol.Metadata,
            }),
        };
        turn.Coordinator.Sessions.StopExpectingJoin(group.Id, memberId);

        var draft = new ConsumerHeartbeat(group, heartbeat, caller, turn.Coordinator.Image).Apply(found, classic, turn);
        return new JoinGroupResponse
        {
            MemberId = memberId,
            GenerationId = draft.Sender.Epoch,
            ProtocolType = ClassicProtocolCodec.ProtocolType,
            ProtocolName = request.Protocols[0].Name,
        };
    }

    /// <summary>Handles SyncGroup by returning the member's current assignment.</summary>
    public static SyncGroupResponse Sync(ConsumerGroup group, SyncGroupRequest request, GroupCoordinator coordinator)
    {
        var (member, error) = Find(group, request.MemberId, request.GroupInstanceId, request.GenerationId);
        if (error != ErrorCode.None)
        {
            return new SyncGroupResponse { ErrorCode = error };
        }

        // A member that joined before the upgrade may have been given any of its supported protocols.
        var protocol = request.ProtocolName ?? member!.Classic!.SupportedProtocols[0].Name;
        if (
            (request.ProtocolType is { } type && type != ClassicProtocolCodec.ProtocolType)
            || !member!.Classic!.SupportedProtocols.Exists(known => known.Name == protocol)
        )
        {
            return new SyncGroupResponse { ErrorCode = ErrorCode.InconsistentGroupProtocol };
        }

        // A member learns which partitions to revoke from this assignment, so return it even if the member must rejoin afterwards.
        coordinator.Sessions.Renew(group.Id, member.Id, member.Classic.SessionTimeoutMs);
        return new SyncGroupResponse
        {
            ProtocolType = ClassicProtocolCodec.ProtocolType,
            ProtocolName = protocol,
            Assignment = ClassicProtocolCodec.WriteAssignment(member, member.Assigned, coordinator.Image),
        };
    }

    /// <summary>Handles Heartbeat: renews the session and reports whether the member must rejoin.</summary>
    public static ErrorCode Heartbeat(ConsumerGroup group, HeartbeatRequest request, GroupCoordinator coordinator)
    {
        var (member, error) = Find(group, request.MemberId, request.GroupInstanceId, request.GenerationId);
        if (error != ErrorCode.None)
        {
            return error;
        }

        coordinator.Sessions.Renew(group.Id, member!.Id, member.Classic!.SessionTimeoutMs);
        if (!ClassicProtocolCodec.MustJoin(group, member))
        {
            return ErrorCode.None;
        }

        coordinator.Sessions.ExpectJoin(group.Id, member.Id, member.Epoch, member.RebalanceTimeoutMs);
        return ErrorCode.RebalanceInProgress;
    }

    /// <summary>Finds a leaving member of either protocol, by member ID or instance ID.</summary>
    public static (ConsumerMember? Member, ErrorCode Error) FindLeaving(ConsumerGroup group, string memberId, string? instanceId)
    {
        if (instanceId is null)
        {
            return group.Find(memberId) is { } member ? (member, ErrorCode.None) : (null, ErrorCode.UnknownMemberId);
        }

        return group.FindStatic(instanceId) switch
        {
            null => (null, ErrorCode.UnknownMemberId),
            var known when memberId.Length > 0 && known.Id != memberId => (null, ErrorCode.FencedInstanceId),
            var known => (known, ErrorCode.None),
        };
    }

    private static (ConsumerMember? Member, ErrorCode Error) Find(ConsumerGroup group, string memberId, string? instanceId, int generation)
    {
        if (instanceId is not null && group.FindStatic(instanceId) is { } known && known.Id != memberId)
        {
            return (null, ErrorCode.FencedInstanceId);
        }

        if (group.Find(memberId) is not { Classic: not null } member)
        {
            return (null, ErrorCode.UnknownMemberId);
        }

        return generation == member.Epoch ? (member, ErrorCode.None) : (null, ErrorCode.IllegalGeneration);
    }

    private static MemberLookup<ConsumerMember> Find(ConsumerGroup group, JoinGroupRequest request, string memberId, in GroupContext turn)
    {
        if (request.GroupInstanceId is not { } instanceId)
        {
            return new(group.Find(memberId) ?? new ConsumerMember(memberId));
        }

        return group.FindStatic(instanceId) switch
        {
            null when request.MemberId.Length > 0 => new(null, null, GroupError.UnknownInstance(instanceId)),
            null => new(new ConsumerMember(memberId)),
            var known when known.Id == memberId => new(known),
            var known when request.MemberId.Length > 0 => new(null, null, GroupError.FencedInstance(memberId, instanceId, known.Id)),
            var known => new(MemberRemoval.Replace(group, known, memberId, turn), known.Id),
        };
    }

    // The classic members must share a protocol, in case the group is downgraded.
    private static bool HasCommonProtocol(ConsumerGroup group, JoinGroupRequest request)
    {
        var common = request.Protocols.Select(protocol => protocol.Name).ToHashSet(StringComparer.Ordinal);
        foreach (var member in group.Members)
        {
            if (member.Classic is { } classic && member.Id != request.MemberId)
            {
                common.IntersectWith(classic.SupportedProtocols.Select(protocol => protocol.Name));
            }
        }

        return common.Count > 0;
    }

    private static JoinGroupResponse CreateRejection(ErrorCode error, string memberId) => new() { ErrorCode = error, MemberId = memberId };
}
