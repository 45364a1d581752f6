using System.Text;
using Barnabas.Base;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Migration;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Groups.Streams;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// Handles JoinGroup for a new, rejoining or static member, and waits until all members have joined. Created on any thread, then owned by
/// the coordinator's loop.
/// </summary>
public sealed class JoinGroupOperation(JoinGroupRequest request, GroupCaller caller, Action<JoinGroupResponse> reply)
    : GroupRequest<JoinGroupResponse>(reply)
{
    private const short FirstVersionWithKnownMemberId = 4;
    private const short FirstVersionWithNullProtocol = 7;
    private const short FirstVersionWithSkippedAssignment = 9;

    // The timeout of a member's first join. A new member sends no heartbeats, and a closed connection goes unnoticed while its request is
    // parked.
    private const int MaxFirstJoinMs = 300_000;

    private readonly Action<JoinGroupResponse> _reply = reply;
    private GroupCoordinator? _creatingCoordinator;
    private StaticRejoin? _rejoin;

    private int NewIdBytes => Encoding.UTF8.GetByteCount(request.GroupInstanceId ?? caller.ClientId) + GroupCoordinator.MemberIdSuffixBytes;

    private int RebalanceTimeoutMs => caller.Version < 1 ? request.SessionTimeoutMs : request.RebalanceTimeoutMs;

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config)
    {
        if (request.GroupId.Length == 0)
        {
            return ErrorCode.InvalidGroupId;
        }

        if (request.SessionTimeoutMs < config.MinSessionTimeoutMs || request.SessionTimeoutMs > config.MaxSessionTimeoutMs)
        {
            return ErrorCode.InvalidSessionTimeout;
        }

        // The generated member ID would not fit in the response.
        return request.MemberId.Length == 0 && NewIdBytes > short.MaxValue ? ErrorCode.UnknownServerError : ErrorCode.None;
    }

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        decision.DependsOn(-1);
        var turn = new GroupContext(stateMachine, decision, nowMs);
        var group = stateMachine.Find(request.GroupId);
        if (Validate(stateMachine.Config, group) is var error and not ErrorCode.None)
        {
            Response = CreateRejection(error, request.MemberId);
        }
        else if (group is ConsumerGroup { IsEmpty: false } consumer)
        {
            decision.DependsOn(decision.NextOffset - 1);
            Response = ClassicMembers.Join(consumer, request, caller, turn);
            if (Response.ErrorCode != ErrorCode.None)
            {
                decision.Truncate(0);
                Response.ProtocolName = caller.Version >= FirstVersionWithNullProtocol ? null : "";
            }
        }
        else if (group is not ClassicGroup classic)
        {
            // Create the classic group first, replacing an empty consumer or streams group. The member joins after the commit.
            if (group is not null)
            {
                group.AddTombstones(decision);
            }

            decision.Add(RecordedGroup.CreateEmptyRecord(request.GroupId, nowMs));
            _creatingCoordinator = stateMachine;
        }
        else
        {
            Join(classic, turn);
        }
    }

    internal JoinGroupResponse CreateRejection(ErrorCode error, string memberId) => new()
    {
        ErrorCode = error,
        MemberId = memberId,
        ProtocolName = caller.Version >= FirstVersionWithNullProtocol ? null : "",
    };

    /// <summary>Creates the response after all members have joined. The leader receives the member list.</summary>
    internal JoinGroupResponse CreateJoinedResponse(ClassicGroup group, ClassicMember member) =>
        CreateResponse(group, member, group.LeaderId == member.Id, group.LeaderId!);

    /// <inheritdoc/>
    protected override JoinGroupResponse CreateErrorResponse(ErrorCode error) => CreateRejection(error, request.MemberId);

    /// <inheritdoc/>
    protected override JoinGroupResponse? CreateResponseAfterCommit()
    {
        if (_creatingCoordinator is { } coordinator)
        {
            coordinator.Submit(new JoinGroupOperation(request, caller, _reply));
            return null;
        }

        // Only a static member that rejoins a stable group waits for a record.
        var (group, member) = (_rejoin!.Group, _rejoin.Member);
        if (!_rejoin.IsCurrent)
        {
            return CreateRejection(ErrorCode.FencedInstanceId, _rejoin.NewId);
        }

        if (caller.Version < FirstVersionWithSkippedAssignment)
        {
            // Older clients would compute a new assignment if the response named them as the group leader, so return the old leader ID.
            return CreateResponse(group, member, withMembers: false, _rejoin.LeaderIdBefore);
        }

        var leads = group.LeaderId == member.Id;
        var response = CreateResponse(group, member, leads, group.LeaderId!);
        response.SkipAssignment = leads;
        return response;
    }

    /// <inheritdoc/>
    protected override void OnWriteFailed(ErrorCode error) => _rejoin?.Undo();

    private ErrorCode Validate(GroupConfig config, Group? group) =>
        Precheck(config) is var precheckError and not ErrorCode.None ? precheckError
        : group switch
        {
            null or ConsumerGroup { IsEmpty: true } or StreamsGroup { IsEmpty: true } =>
                request.MemberId.Length == 0 ? ErrorCode.None : ErrorCode.UnknownMemberId,
            ClassicGroup or ConsumerGroup => ErrorCode.None,
            _ => ErrorCode.InconsistentGroupProtocol,
        };

    private void Join(ClassicGroup group, in GroupContext turn)
    {
        if (!Membership.HasCapacity(group, request.MemberId, turn.Coordinator.Config.MaxGroupSize))
        {
            RejectForSize(group, turn);
        }
        else if (!group.Accepts(request.ProtocolType, request.Protocols))
        {
            Response = CreateRejection(ErrorCode.InconsistentGroupProtocol, request.MemberId);
        }
        else if (request.MemberId.Length == 0)
        {
            JoinAsNew(group, turn);
        }
        else
        {
            JoinAsKnown(group, turn);
        }
    }

    private void RejectForSize(ClassicGroup group, in GroupContext turn)
    {
        MemberSessions.StopExpecting(group, request.MemberId);
        if (group.Find(request.MemberId) is { } member)
        {
            Membership.RemoveWithoutRebalance(group, member);
        }

        Rebalance.CompleteIfAllJoined(group, turn);
        Response = CreateRejection(ErrorCode.GroupMaxSizeReached, "");
    }

    private void JoinAsNew(ClassicGroup group, in GroupContext turn)
    {
        var newId = turn.Coordinator.NewMemberId(request.GroupInstanceId ?? caller.ClientId);
        if (request.GroupInstanceId is { } instanceId)
        {
            if (group.FindStatic(instanceId) is { } oldId)
            {
                RejoinStatic(group, group.Find(oldId)!, newId, turn);
            }
            else
            {
                AddMember(group, newId, turn);
            }
        }
        else if (caller.Version >= FirstVersionWithKnownMemberId)
        {
            // Require the client to rejoin with its ID. Otherwise, a client that times out before the response would leave a ghost member.
            MemberSessions.Expect(turn.Coordinator, group, newId, request.SessionTimeoutMs);
            Response = CreateRejection(ErrorCode.MemberIdRequired, newId);
        }
        else
        {
            AddMember(group, newId, turn);
        }
    }

    private void JoinAsKnown(ClassicGroup group, in GroupContext turn)
    {
        if (request.GroupInstanceId is null && MemberSessions.StopExpecting(group, request.MemberId))
        {
            AddMember(group, request.MemberId, turn);
            return;
        }

        if (group.Validate(request.MemberId, request.GroupInstanceId) is var error and not ErrorCode.None)
        {
            Response = CreateRejection(error, request.MemberId);
            return;
        }

        var member = group.Find(request.MemberId)!;
        var isUnchanged = member.Matches(request.Protocols);
        var leads = group.LeaderId == member.Id;
        switch (group.State)
        {
            case ClassicState.CompletingRebalance when isUnchanged:
                // The previous response was lost. Send it again.
                Response = CreateJoinedResponse(group, member);
                break;
            case ClassicState.Stable when isUnchanged && !leads && !group.IsConverted:
                Response = CreateResponse(group, member, withMembers: false, group.LeaderId!);
                break;
            default:
                group.Update(member, request.Protocols, RebalanceTimeoutMs, request.SessionTimeoutMs);
                Park(group, member, turn);
                Rebalance.PrepareOrComplete(group, turn);
                break;
        }
    }

    // A known static member has restarted.
    private void RejoinStatic(ClassicGroup group, ClassicMember member, string newId, in GroupContext turn)
    {
        _rejoin = new StaticRejoin(turn.Coordinator, group, member, newId);
        Membership.Replace(group, member, newId);
        group.Update(member, request.Protocols, RebalanceTimeoutMs, request.SessionTimeoutMs);
        MemberSessions.Renew(turn.Coordinator, group, member);
        if (group is { State: ClassicState.Stable, IsConverted: false } && group.SelectProtocol() == group.ProtocolName)
        {
            // The assignment is unchanged. Only the new member ID must be recorded for the next coordinator.
            turn.Decision.Add(RecordedGroup.CreateRecord(group, other => other.Assignment));
            return;
        }

        _rejoin = null;
        Park(group, member, turn);
        Rebalance.PrepareOrComplete(group, turn);
    }

    private void AddMember(ClassicGroup group, string memberId, in GroupContext turn)
    {
        var member = new ClassicMember(memberId, request.GroupInstanceId, caller.ClientId, caller.ClientHost)
        {
            Protocols = request.Protocols,
            RebalanceTimeoutMs = RebalanceTimeoutMs,
            SessionTimeoutMs = request.SessionTimeoutMs,
            IsNew = true,
        };
        if (group.State == ClassicState.PreparingRebalance && group.PreviousState == ClassicState.Empty)
        {
            group.NewMemberAdded = true;
        }

        group.Add(member, request.ProtocolType);
        Park(group, member, turn);
        MemberSessions.Start(turn.Coordinator, group, member, MaxFirstJoinMs);
        Rebalance.PrepareOrComplete(group, turn);
    }

    private void Park(ClassicGroup group, ClassicMember member, in GroupContext turn)
    {
        turn.Decision.Defer();
        var before = member.AwaitingJoin;
        group.SetAwaitingJoin(member, this);

        // The client has stopped waiting for the previous request.
        before?.Respond(before.CreateRejection(ErrorCode.RebalanceInProgress, member.Id));
    }

    private static JoinGroupResponse CreateResponse(ClassicGroup group, ClassicMember member, bool withMembers, string leaderId)
    {
        var response = new JoinGroupResponse
        {
            GenerationId = group.Generation,
            ProtocolType = group.ProtocolType,
            ProtocolName = group.ProtocolName,
            Leader = leaderId,
            MemberId = member.Id,
        };
        if (withMembers)
        {
            foreach (var other in group.Members)
            {
                response.Members.Add(new JoinGroupResponse.JoinGroupResponseMember
                {
                    MemberId = other.Id,
                    GroupInstanceId = other.InstanceId,
                    Metadata = other.GetMetadata(group.ProtocolName),
                });
            }
        }

        return response;
    }
}
