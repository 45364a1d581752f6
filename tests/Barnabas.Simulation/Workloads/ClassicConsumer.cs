using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Workloads;

/// <summary>
/// A classic-protocol consumer in a group that also has consumer-protocol members. An eager consumer revokes everything before it rejoins.
/// A cooperative consumer revokes only what it must and then rejoins. The group leader computes the assignment. Owned by the simulator's
/// thread.
/// </summary>
internal sealed class ClassicConsumer : OwnerClient
{
    private readonly bool _isCooperative;
    private readonly string[] _protocols;
    private bool _mustJoin = true;
    private int _timeoutMs;
    private long _memberUntilUs;

    public ClassicConsumer(SimWorld world, string name, OwnershipModel group, bool isCooperative, Randomness workload)
        : base(world, name, group, workload)
    {
        _isCooperative = isCooperative;
        _protocols =
            isCooperative ? ["cooperative-sticky"]
            : workload.Chance(0.5) ? ["range", "roundrobin"]
            : ["roundrobin", "range"];
    }

    /// <inheritdoc/>
    protected override int ThinkUs() => World.IsHealing ? 100_000 : Random.Next(Random.Chance(0.02) ? 3_000_000 : 40_000);

    /// <inheritdoc/>
    protected override void OnDisconnected()
    {
        base.OnDisconnected();
        if (Random.Chance(0.2))
        {
            // Simulate a crash of the consumer's process.
            Reset();
        }
    }

    /// <inheritdoc/>
    protected override void ActAsMember()
    {
        if (Random.Chance(0.1) && Owned.Count > 0 && TryFetch())
        {
            return;
        }

        if (Random.Chance(0.3) && Owned.Count > 0 && TryCommit())
        {
            return;
        }

        if (_mustJoin)
        {
            Join();
        }
        else if (Random.Chance(0.02))
        {
            Leave();
        }
        else if (Target is not null && Random.Chance(0.3))
        {
            Revoke();
            _mustJoin = true;
        }
        else
        {
            Heartbeat();
        }
    }

    /// <inheritdoc/>
    protected override bool HandleMemberError(ErrorCode error)
    {
        switch (error)
        {
            case ErrorCode.RebalanceInProgress:
                _mustJoin = true;
                return true;
            case ErrorCode.IllegalGeneration:
                Epoch = 0;
                LoseAll();
                _mustJoin = true;
                return true;
            case ErrorCode.UnknownMemberId or ErrorCode.FencedInstanceId or ErrorCode.GroupIdNotFound:
                Reset();
                return true;
            default:
                return false;
        }
    }

    /// <inheritdoc/>
    protected override void Reset()
    {
        base.Reset();
        MemberId = "";
        _mustJoin = true;
    }

    private void Heartbeat()
    {
        var sentUs = World.Clock.MonotonicUs;
        SendRequest<HeartbeatResponse>(
            new HeartbeatRequest
            {
                GroupId = Group.Name,
                GenerationId = Epoch,
                MemberId = MemberId,
                GroupInstanceId = Instance,
            },
            4,
            reply =>
            {
                // A heartbeat does not extend the deadline while a revocation is pending.
                if (HandleError(reply.ErrorCode, "a heartbeat") && Target is null)
                {
                    _memberUntilUs = sentUs + (_timeoutMs * 1000L);
                }
            },
            repeatable: true
        );
    }

    private void Leave()
    {
        var request = new LeaveGroupRequest { GroupId = Group.Name, Members = [new() { MemberId = MemberId, GroupInstanceId = Instance }] };
        Reset();
        SendRequest<LeaveGroupResponse>(request, 5, reply => HandleError(reply.ErrorCode, "leaving"));
    }

    private void Join()
    {
        var topics = ChooseTopics(0.85);
        if (topics.Count == 0)
        {
            return;
        }

        if (_isCooperative)
        {
            Revoke();
        }
        else
        {
            LoseAll();
        }

        var subscription = ClassicAssignor.Subscribe(
            topics,
            Owned.Select(at => (World.Topics.Find(topic => topic.Id == at.Topic)!.Name, at.Partition)),
            Epoch
        );
        var request = new JoinGroupRequest
        {
            GroupId = Group.Name,
            MemberId = MemberId,
            GroupInstanceId = Instance,
            ProtocolType = "consumer",
            SessionTimeoutMs = 800 + Random.Next(1_000),
            RebalanceTimeoutMs = 600 + Random.Next(1_500),
            Protocols =
            [
                .. _protocols.Select(name => new JoinGroupRequest.JoinGroupRequestProtocol { Name = name, Metadata = subscription }),
            ],
        };
        var sentUs = World.Clock.MonotonicUs;
        SendRequest<JoinGroupResponse>(request, 9, reply =>
        {
            if (reply.ErrorCode == ErrorCode.MemberIdRequired)
            {
                MemberId = reply.MemberId;
            }
            else if (HandleError(reply.ErrorCode, $"joining with {Owned.Count} partitions"))
            {
                OnJoined(reply);
                _timeoutMs = Math.Min(request.SessionTimeoutMs, request.RebalanceTimeoutMs);
                _memberUntilUs = sentUs + (_timeoutMs * 1000L);
            }
        });
    }

    private void OnJoined(JoinGroupResponse reply)
    {
        // Without a group leader, the coordinator computes the assignment.
        var hasLeader = reply.Leader.Length > 0;
        if (World.Clock.MonotonicUs >= _memberUntilUs || (hasLeader && reply.GenerationId > Epoch + 1))
        {
            // The member may have been removed in the meantime, and its partitions reassigned.
            LoseAll();
        }

        MemberId = reply.MemberId;
        Epoch = hasLeader ? Epoch : reply.GenerationId;
        var request = new SyncGroupRequest
        {
            GroupId = Group.Name,
            GenerationId = reply.GenerationId,
            MemberId = MemberId,
            GroupInstanceId = Instance,
            ProtocolType = reply.ProtocolType,
            ProtocolName = reply.ProtocolName,
        };
        if (reply.Members.Count > 0 && !reply.SkipAssignment)
        {
            var topics = World.Topics.Where(topic => topic is { NeedsId: false, IsDeleteRequested: false });
            request.Assignments.AddRange(ClassicAssignor.Assign(reply.Members, topics, _isCooperative));
        }

        SendRequest<SyncGroupResponse>(request, 5, result =>
        {
            if (HandleError(result.ErrorCode, "syncing"))
            {
                OnSynced(reply.GenerationId, hasLeader, result);
            }
        });
    }

    private void OnSynced(int generation, bool hasLeader, SyncGroupResponse reply)
    {
        Epoch = generation;
        _mustJoin = false;
        ApplyAssignment(
            ClassicAssignor.Read(reply.Assignment).Select(at => (World.Topics.FindLast(each => each.Name == at.Topic)!.Id, at.Partition))
        );
        var keepsAll = Target!.SetEquals(Owned);
        if (keepsAll || hasLeader)
        {
            // A coordinator waits for revocations that it requests. It does not wait for a leader's if the group changes its protocol.
            Revoke();
            _mustJoin = !keepsAll;
        }

        Group.OnAssigned(this);
    }
}
