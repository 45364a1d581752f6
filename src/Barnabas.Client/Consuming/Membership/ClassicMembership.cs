using Barnabas.Base;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>A member that uses the classic group protocol: JoinGroup, SyncGroup and Heartbeat. Owned by the client's loop.</summary>
internal sealed class ClassicMembership(MemberSettings settings, IMemberHost host, IAssignmentListener listener)
    : GroupMembership(settings, host, listener)
{
    /// <summary>The time beyond the rebalance timeout for which a JoinGroup or SyncGroup response is awaited.</summary>
    private const long JoinGraceMs = 5000;

    /// <summary>
    /// The member rebalances eagerly unless all its assignors are cooperative, which lets a group migrate between assignors.
    /// </summary>
    private readonly bool _isCooperative = settings.Assignors.All(assignor => assignor.IsCooperative);

    // The partition counts of the topics that this member assigned as the group leader. A topic that does not exist has the count 0.
    private readonly Dictionary<string, int> _assignedTopics = new(StringComparer.Ordinal);
    private IReadOnlyCollection<string> _topics = [];
    private List<TopicPartition> _lastAssignment = [];
    private Stage _stage = Stage.Unjoined;
    private bool _isHeartbeatInFlight,
        _needsRejoin;

    // The number of JoinGroup requests in flight without a member ID. The coordinator allocates an ID for each and then waits for that
    // member, so leaving must release those IDs.
    private int _joinsWithoutMemberId;
    private Action? _onMemberIdReceived;

    // Increases with each restart of the join sequence, so that stale responses are ignored.
    private int _attempt;

    private enum Stage
    {
        /// <summary>Not in the group, and not joining.</summary>
        Unjoined,

        /// <summary>Revoking partitions before rejoining.</summary>
        Revoking,

        /// <summary>Waiting for a JoinGroup or SyncGroup response.</summary>
        Joining,

        /// <summary>A stable member of the group.</summary>
        Stable,
    }

    /// <summary>Whether a rebalance has completed and assigned no partition. A listener is not called for an empty assignment.</summary>
    public bool IsSpare => _stage == Stage.Stable && Owned.Count == 0;

    public override void Subscribe(IReadOnlyCollection<string> topics, string? pattern)
    {
        Check.That(pattern is null);
        _topics = topics;
        if (_stage == Stage.Unjoined)
        {
            Join();
        }
        else
        {
            Rejoin();
        }
    }

    public override void Tick()
    {
        if (DueMs > Host.NowMs)
        {
            return;
        }

        if (_stage == Stage.Joining)
        {
            Join();
        }
        else if (_stage != Stage.Unjoined)
        {
            SendHeartbeat();
        }
    }

    public override void LeaveOnPollTimeout()
    {
        // A static member sends no LeaveGroup, so it keeps its assignment until its session expires.
        Leave(() => { });
        LoseAll();
    }

    public override void ResumeAfterPollTimeout()
    {
        if (_stage == Stage.Unjoined && !HasFailed)
        {
            Join();
        }
    }

    public override void Leave(Action onLeft)
    {
        var stage = _stage;
        var member = MemberId;
        _stage = Stage.Unjoined;
        _attempt++;
        DueMs = long.MaxValue;
        if (Settings.InstanceId is not null || stage == Stage.Unjoined || HasFailed)
        {
            onLeft();
            return;
        }

        MemberId = "";
        Generation = -1;
        if (member.Length > 0)
        {
            Leave(member, onLeft);
        }
        else if (_joinsWithoutMemberId > 0)
        {
            _onMemberIdReceived = onLeft;
        }
        else
        {
            onLeft();
        }
    }

    public override void OnCommitRejected(ErrorCode error)
    {
        if (_stage is Stage.Stable or Stage.Revoking)
        {
            HandleError(error);
        }
    }

    public override bool OnTopicsChanged(Func<string, int?> partitionCount)
    {
        if (_stage == Stage.Stable && _assignedTopics.Any(topic => (partitionCount(topic.Key) ?? topic.Value) != topic.Value))
        {
            Rejoin();
        }

        return _assignedTopics.ContainsValue(0);
    }

    private void Leave(string member, Action onLeft) =>
        Host.Send<LeaveGroupResponse>(
            new LeaveGroupRequest
            {
                GroupId = Settings.GroupId,
                Members = [new() { MemberId = member, Reason = "the consumer is leaving the group" }],
            },
            LeaveTimeoutMs,
            (_, _) => onLeft()
        );

    /// <summary>
    /// Handles a stale response to a JoinGroup without a member ID, by sending LeaveGroup for the ID that the coordinator allocated.
    /// </summary>
    private void LeaveAfterLateJoin(string? member)
    {
        Action onLeft = () => { };
        if (_joinsWithoutMemberId == 0)
        {
            onLeft = _onMemberIdReceived ?? onLeft;
            _onMemberIdReceived = null;
        }

        if (string.IsNullOrEmpty(member))
        {
            onLeft();
        }
        else
        {
            Leave(member, onLeft);
        }
    }

    private void Join()
    {
        _stage = Stage.Joining;
        _needsRejoin = false;
        DueMs = long.MaxValue;
        var request = new JoinGroupRequest
        {
            GroupId = Settings.GroupId,
            SessionTimeoutMs = Settings.SessionTimeoutMs,
            RebalanceTimeoutMs = Settings.RebalanceTimeoutMs,
            MemberId = MemberId,
            GroupInstanceId = Settings.InstanceId,
            ProtocolType = ConsumerProtocol.Type,
        };
        foreach (var assignor in Settings.Assignors)
        {
            request.Protocols.Add(
                new()
                {
                    Name = assignor.Name,
                    Metadata = ConsumerProtocol.WriteSubscription(
                        assignor,
                        _topics,
                        OwnedPartitions,
                        _lastAssignment,
                        Generation,
                        Settings.Rack
                    ),
                }
            );
        }

        Send<JoinGroupResponse>(request, Settings.RebalanceTimeoutMs + JoinGraceMs, OnJoinResponse);
    }

    private void OnJoinResponse(JoinGroupResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
        {
            if (response.ErrorCode == ErrorCode.MemberIdRequired)
            {
                MemberId = response.MemberId;
                Join();
                return;
            }

            HandleError(response.ErrorCode);
            return;
        }

        MemberId = response.MemberId;
        Generation = response.GenerationId;
        _assignedTopics.Clear();
        var assignor = Settings.Assignors.FirstOrDefault(assignor => assignor.Name == response.ProtocolName);
        if (assignor is null)
        {
            Fail(
                ErrorCode.InconsistentGroupProtocol,
                $"the coordinator chose the assignor {response.ProtocolName}, which is not in partition.assignment.strategy"
            );
        }
        else if (response.Leader == response.MemberId && !response.SkipAssignment)
        {
            AssignAsLeader(assignor, response);
        }
        else
        {
            Sync(assignor, []);
        }
    }

    private void AssignAsLeader(Assignor assignor, JoinGroupResponse response)
    {
        GroupMember[] members;
        try
        {
            members =
            [
                .. response.Members.Select(member =>
                    ConsumerProtocol.ReadSubscription(assignor, member.MemberId, member.GroupInstanceId, member.Metadata)
                ),
            ];
        }
        catch (MalformedException malformed)
        {
            Fail(
                ErrorCode.InconsistentGroupProtocol,
                $"cannot compute the assignment, because a member's subscription is malformed: {malformed.Message}"
            );
            return;
        }

        // The group leader needs the topics of all members, not only the topics that it subscribes to.
        var attempt = _attempt;
        Host.DescribeTopics([.. members.SelectMany(member => member.Topics).Distinct()], topics =>
        {
            if (attempt != _attempt)
            {
                return;
            }

            foreach (var topic in members.SelectMany(member => member.Topics))
            {
                _assignedTopics[topic] = topics.TryGetValue(topic, out var partitions) ? partitions.Count : 0;
            }

            var assigned = assignor.Assign(new AssignorInput(members, topics));
            Sync(
                assignor,
                [
                    .. members.Zip(assigned, (member, partitions) =>
                        new SyncGroupRequest.SyncGroupRequestAssignment
                        {
                            MemberId = member.Id,
                            Assignment = ConsumerProtocol.WriteAssignment(partitions),
                        }
                    ),
                ]
            );
        });
    }

    private void Sync(Assignor assignor, List<SyncGroupRequest.SyncGroupRequestAssignment> assignments) =>
        Send<SyncGroupResponse>(
            new SyncGroupRequest
            {
                GroupId = Settings.GroupId,
                GenerationId = Generation,
                MemberId = MemberId,
                GroupInstanceId = Settings.InstanceId,
                ProtocolType = ConsumerProtocol.Type,
                ProtocolName = assignor.Name,
                Assignments = assignments,
            },
            Settings.RebalanceTimeoutMs + JoinGraceMs,
            OnSyncResponse
        );

    private void OnSyncResponse(SyncGroupResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
        {
            HandleError(response.ErrorCode);
            return;
        }

        List<TopicPartition> assigned;
        try
        {
            assigned = ConsumerProtocol.ReadAssignment(response.Assignment);
        }
        catch (MalformedException malformed)
        {
            Fail(ErrorCode.InconsistentGroupProtocol, $"the assignment from the group leader is malformed: {malformed.Message}");
            return;
        }

        _stage = Stage.Stable;
        _lastAssignment = assigned;
        DueMs = Host.NowMs + Settings.HeartbeatIntervalMs;
        TopicPartition[] revoked = [.. OwnedPartitions.Except(assigned)];
        AddPartitions([.. assigned.Except(OwnedPartitions)]);
        if (revoked.Length > 0)
        {
            Revoke(revoked);
        }
        else if (_needsRejoin)
        {
            Rejoin();
        }
    }

    /// <summary>
    /// Rejoins the group. An eager member first revokes all its partitions; a cooperative member revokes only those of unsubscribed topics.
    /// </summary>
    private void Rejoin()
    {
        if (_stage == Stage.Stable)
        {
            Revoke(_isCooperative ? [.. OwnedPartitions.Where(partition => !_topics.Contains(partition.Topic))] : [.. OwnedPartitions]);
        }
        else
        {
            _needsRejoin = true;
        }
    }

    /// <summary>Revokes partitions, then rejoins. Heartbeats continue in the meantime.</summary>
    private void Revoke(TopicPartition[] partitions)
    {
        if (partitions.Length == 0)
        {
            Join();
            return;
        }

        _stage = Stage.Revoking;
        var attempt = _attempt;
        Listener.Revoke(partitions, () =>
        {
            if (attempt == _attempt)
            {
                OwnedPartitions.RemoveAll(partitions.Contains);
                Join();
            }
        });
    }

    private void SendHeartbeat()
    {
        DueMs = Host.NowMs + Settings.HeartbeatIntervalMs;
        if (_isHeartbeatInFlight)
        {
            return;
        }

        _isHeartbeatInFlight = true;
        var attempt = _attempt;
        var generation = Generation;
        Host.Send<HeartbeatResponse>(
            new HeartbeatRequest
            {
                GroupId = Settings.GroupId,
                GenerationId = Generation,
                MemberId = MemberId,
                GroupInstanceId = Settings.InstanceId,
            },
            Settings.SessionTimeoutMs,
            (response, failure) =>
            {
                _isHeartbeatInFlight = false;
                if (failure is not null && !failure.Error.IsRetriable() && attempt == _attempt && !HasFailed)
                {
                    Fail(failure);
                }

                if (response is not null && attempt == _attempt && generation == Generation && _stage is Stage.Stable or Stage.Revoking)
                {
                    HandleError(response.ErrorCode);
                }
            }
        );
    }

    private void HandleError(ErrorCode error)
    {
        switch (error)
        {
            case ErrorCode.None:
                break;
            case ErrorCode.RebalanceInProgress when _stage == Stage.Stable:
                Rejoin();
                break;
            case ErrorCode.RebalanceInProgress when _stage == Stage.Revoking:
                break;
            case ErrorCode.RebalanceInProgress:
                Join();
                break;
            case ErrorCode.UnknownMemberId or ErrorCode.IllegalGeneration:
                // An unknown member needs a new ID. A member of an old generation keeps its ID.
                MemberId = error == ErrorCode.UnknownMemberId ? "" : MemberId;
                Generation = -1;
                _attempt++;
                _lastAssignment = [];
                LoseAll();
                Join();
                break;
            default:
                FailWithHint(error, null);
                break;
        }
    }

    /// <summary>
    /// Sends a request of the join sequence. A stale response is dropped, and a retriable failure restarts the join after a backoff.
    /// </summary>
    private void Send<TResponse>(IMessage request, long timeoutMs, Action<TResponse> onResponse)
        where TResponse : class, IMessage<TResponse>
    {
        var attempt = ++_attempt;
        var lacksMemberId = request is JoinGroupRequest { MemberId: "", GroupInstanceId: null };
        _joinsWithoutMemberId += lacksMemberId ? 1 : 0;
        Host.Send<TResponse>(request, timeoutMs, (response, failure) =>
        {
            _joinsWithoutMemberId -= lacksMemberId ? 1 : 0;
            if (attempt != _attempt || HasFailed)
            {
                if (lacksMemberId)
                {
                    LeaveAfterLateJoin((response as JoinGroupResponse)?.MemberId);
                }

                return;
            }

            if (response is not null)
            {
                onResponse(response);
            }
            else if (failure!.Error.IsRetriable())
            {
                // The coordinator may or may not have received the request. Joining again resolves that.
                _stage = Stage.Joining;
                DueMs = Host.NowMs + Settings.RetryBackoffMs;
            }
            else
            {
                Fail(failure);
            }
        });
    }
}
