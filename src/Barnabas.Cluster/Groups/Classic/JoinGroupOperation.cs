using System.Text;
using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Migration;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Groups.Streams;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// Handles JoinGroup: identifies the sender, then responds or passes the request to the group's <see cref="JoinRound"/>. Created on any
/// thread, then owned by the coordinator's loop.
/// </summary>
public sealed class JoinGroupOperation : GroupRequest<JoinGroupResponse>
{
    private const short FirstVersionWithRebalanceTimeout = 1,
        FirstVersionWithReservedId = 4,
        FirstVersionWithNullProtocol = 7;

    private readonly JoinGroupRequest _request;
    private readonly GroupCaller _caller;
    private readonly Action<JoinGroupResponse> _reply;
    private GroupCoordinator? _resubmitTo;
    private InstanceRestart? _writtenRestart;

    /// <summary>Creates the operation for one request.</summary>
    public JoinGroupOperation(JoinGroupRequest request, GroupCaller caller, Action<JoinGroupResponse> reply)
        : base(reply)
    {
        _request = request;
        _caller = caller;
        _reply = reply;
    }

    private bool HasMemberId => _request.MemberId.Length > 0;

    private string IdPrefix => _request.GroupInstanceId ?? _caller.ClientId;

    private MemberOffer Offer =>
        new(
            _request.Protocols,
            _request.SessionTimeoutMs,
            _caller.Version < FirstVersionWithRebalanceTimeout ? _request.SessionTimeoutMs : _request.RebalanceTimeoutMs
        );

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config)
    {
        if (_request.GroupId.Length == 0)
        {
            return ErrorCode.InvalidGroupId;
        }

        if (_request.SessionTimeoutMs < config.MinSessionTimeoutMs || _request.SessionTimeoutMs > config.MaxSessionTimeoutMs)
        {
            return ErrorCode.InvalidSessionTimeout;
        }

        // A new ID must fit in the strings of responses and records.
        var fits = HasMemberId || Encoding.UTF8.GetByteCount(IdPrefix) + GroupCoordinator.MemberIdSuffixBytes <= short.MaxValue;
        return fits ? ErrorCode.None : ErrorCode.UnknownServerError;
    }

    /// <inheritdoc/>
    public override StateDemand GetDemand(GroupCoordinator stateMachine)
    {
        var group = stateMachine.Find(_request.GroupId);
        var instanceId = _request.GroupInstanceId;
        var knownBytes = group switch
        {
            ClassicGroup classic => classic
                .Find((instanceId is null ? null : classic.FindStatic(instanceId)) ?? _request.MemberId)
                ?.Measure(),
            HeartbeatGroup other => other.MeasureMember(_request.MemberId, instanceId),
            _ => null,
        };
        var requestedBytes =
            GroupSizes.MeasureMember(HasMemberId ? _request.MemberId : IdPrefix, instanceId, _caller.ClientId) + Offer.Measure();
        return group is null && HasMemberId ? default : GroupSizes.GetDemand(_request.GroupId, group, knownBytes, requestedBytes);
    }

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        decision.DependsOn(-1);
        if (Precheck(stateMachine.Config) is var error and not ErrorCode.None)
        {
            Reject(error);
            return;
        }

        var turn = new GroupContext(stateMachine, decision, nowMs);
        var group = stateMachine.Find(_request.GroupId);
        switch (group)
        {
            case ClassicGroup classic:
                Join(classic, turn);
                (classic.Round as JoinRound)?.EndIfComplete(turn);
                break;
            case ConsumerGroup { IsEmpty: false } consumer:
                JoinConsumers(consumer, turn);
                break;
            case null or ConsumerGroup or StreamsGroup { IsEmpty: true }:
                CreateGroup(group, turn);
                break;
            default:
                Reject(ErrorCode.InconsistentGroupProtocol);
                break;
        }
    }

    internal JoinGroupResponse CreateRejection(ErrorCode error, string memberId) =>
        new()
        {
            ErrorCode = error,
            MemberId = memberId,
            ProtocolName = _caller.Version < FirstVersionWithNullProtocol ? "" : null,
        };

    /// <inheritdoc/>
    protected override JoinGroupResponse CreateErrorResponse(ErrorCode error) => CreateRejection(error, _request.MemberId);

    /// <inheritdoc/>
    protected override void OnCommitted()
    {
        // The group that this request created may have changed since, so the join is decided from the beginning.
        _resubmitTo?.SubmitLater(new JoinGroupOperation(_request, _caller, _reply) { Client = Client });
        if (_writtenRestart is { } restart)
        {
            Response = restart.OnCommitted(_caller.Version) ?? CreateRejection(ErrorCode.FencedInstanceId, restart.NewId);
        }
    }

    /// <inheritdoc/>
    protected override void OnWriteFailed(ErrorCode error) => _writtenRestart?.OnWriteFailed();

    private void CreateGroup(Group? replaced, in GroupContext turn)
    {
        if (HasMemberId)
        {
            Reject(ErrorCode.UnknownMemberId);
            return;
        }

        replaced?.AddTombstones(turn.Decision);
        turn.Decision.Add(RecordedGroup.CreateEmptyRecord(_request.GroupId, turn.NowMs));
        _resubmitTo = turn.Coordinator;
    }

    private void JoinConsumers(ConsumerGroup group, in GroupContext turn)
    {
        Response = ClassicMembers.Join(group, _request, _caller, turn);
        turn.Decision.DependsOn(turn.Decision.NextOffset - 1);
        if (Response.ErrorCode != ErrorCode.None)
        {
            turn.Decision.Truncate(0);
            Response = CreateRejection(Response.ErrorCode, Response.MemberId);
        }
    }

    private void Join(ClassicGroup group, in GroupContext turn)
    {
        var memberId = _request.MemberId;
        var instanceId = _request.GroupInstanceId;
        var member = group.Find(memberId);
        if (!group.HasPlace(member, turn.Coordinator.Config.MaxGroupSize))
        {
            // The client discards its ID, so a rebalance must not wait for it.
            group.Reserved.Release(memberId);
            if (member is not null)
            {
                group.Remove(member);
            }

            Response = CreateRejection(ErrorCode.GroupMaxSizeReached, "");
        }
        else if (!group.Accepts(_request.ProtocolType, Offer))
        {
            Reject(ErrorCode.InconsistentGroupProtocol);
        }
        else if (!HasMemberId)
        {
            IssueId(group, turn);
        }
        else if (instanceId is null && group.Reserved.Release(memberId))
        {
            Admit(group, memberId, turn);
        }
        else if (group.Validate(memberId, instanceId) is var error and not ErrorCode.None)
        {
            Reject(error);
        }
        else if (IsRepetition(group, member!))
        {
            Response = JoinResponses.Create(group, member!);
        }
        else
        {
            group.SetOffer(member!, Offer);
            Wait(group, member!, turn);
        }
    }

    // A stable group's leader rejoins to compute a new assignment, such as for new partitions, even if its own metadata is unchanged.
    private bool IsRepetition(ClassicGroup group, ClassicMember member) =>
        (group.State == ClassicState.CompletingRebalance || (group.HasValidAssignment && member.Id != group.LeaderId))
        && Offer.HasSameProtocols(member.Offer);

    private void IssueId(ClassicGroup group, in GroupContext turn)
    {
        if (_request.GroupInstanceId is { } instanceId && group.FindStatic(instanceId) is { } knownId)
        {
            Restart(group, group.Find(knownId)!, turn);
            return;
        }

        var memberId = turn.Coordinator.NewMemberId(IdPrefix);
        if (_request.GroupInstanceId is null && _caller.Version >= FirstVersionWithReservedId)
        {
            group.Reserved.Add(memberId, _request.SessionTimeoutMs, group, turn.Coordinator);
            Response = CreateRejection(ErrorCode.MemberIdRequired, memberId);
        }
        else
        {
            Admit(group, memberId, turn);
        }
    }

    private void Admit(ClassicGroup group, string memberId, in GroupContext turn)
    {
        var wasEmpty = group.State == ClassicState.Empty;
        var member = new ClassicMember(memberId, _request.GroupInstanceId, _caller.ClientId, _caller.ClientHost) { Offer = Offer };
        group.Add(member, _request.ProtocolType);
        group.GetSession(member, turn.Coordinator).LimitFirstJoin();
        if (wasEmpty)
        {
            InitialJoinRound.Start(group, turn);
        }
        else
        {
            (group.Round as InitialJoinRound)?.Extend();
        }

        Wait(group, member, turn);
    }

    private void Restart(ClassicGroup group, ClassicMember member, in GroupContext turn)
    {
        var restart = new InstanceRestart(group, member, turn.Coordinator);
        restart.Apply(Offer);
        if (group.HasValidAssignment && group.SelectProtocol() == group.ProtocolName)
        {
            _writtenRestart = restart;
            restart.Write(turn);
        }
        else
        {
            Wait(group, member, turn);
        }
    }

    private void Wait(ClassicGroup group, ClassicMember member, in GroupContext turn)
    {
        turn.Decision.Defer();
        JoinRound.Require(group, turn.Coordinator).Hold(member, this);
    }
}
