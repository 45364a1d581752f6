using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>
/// A member that uses the consumer group protocol (KIP-848), in which the coordinator computes the assignment and delivers it in heartbeat
/// responses. Owned by the client's loop.
/// </summary>
internal sealed class ConsumerMembership : GroupMembership
{
    private const int JoinEpoch = 0,
        LeaveEpoch = -1,
        StaticLeaveEpoch = -2;

    private readonly Dictionary<string, Uuid> _ids = new(StringComparer.Ordinal);
    private IReadOnlyCollection<string> _topics = [];
    private string? _pattern;
    private List<ConsumerGroupHeartbeatResponse.TopicPartitions>? _target;
    private bool _isJoined,
        _isHeartbeatInFlight,
        _isReconciling;

    // Whether the coordinator may have missed this member's departure, and so still reserves its instance ID.
    private bool _isLeaveUnconfirmed;

    // The fields that the next heartbeat must include.
    private bool _sendFull,
        _sendTopics,
        _sendPartitions;
    private int _intervalMs;

    // Increases with each join or leave, so that stale responses and revocations are ignored.
    private int _attempt;

    public ConsumerMembership(MemberSettings settings, IMemberHost host, IAssignmentListener listener)
        : base(settings, host, listener)
    {
        MemberId = ClientPlatform.Current.CreateGuid().ToString();
        _intervalMs = settings.HeartbeatIntervalMs;
    }

    public override void Subscribe(IReadOnlyCollection<string> topics, string? pattern)
    {
        _topics = topics;
        _pattern = pattern;
        _sendTopics = true;
        if (!_isJoined)
        {
            Join();
        }
        else
        {
            SendHeartbeat();
        }
    }

    public override void Tick()
    {
        if (DueMs <= Host.NowMs)
        {
            SendHeartbeat();
        }
    }

    public override void LeaveOnPollTimeout()
    {
        Leave(() => { });
        LoseAll();
    }

    public override void ResumeAfterPollTimeout()
    {
        if (!_isJoined && !HasFailed)
        {
            Join();
        }
    }

    public override void Leave(Action onLeft)
    {
        var wasJoined = _isJoined && !HasFailed;
        _isJoined = false;
        _isHeartbeatInFlight = false;
        _isReconciling = false;
        _attempt++;
        DueMs = long.MaxValue;
        if (!wasJoined)
        {
            onLeft();
            return;
        }

        _isLeaveUnconfirmed = true;
        Host.Send<ConsumerGroupHeartbeatResponse>(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = Settings.GroupId,
                MemberId = MemberId,
                MemberEpoch = Settings.InstanceId is null ? LeaveEpoch : StaticLeaveEpoch,
                InstanceId = Settings.InstanceId,
            },
            LeaveTimeoutMs,
            (response, _) =>
            {
                _isLeaveUnconfirmed = response is null || NonRetriableErrors.IsAccessDenial(response.ErrorCode);
                onLeft();
            }
        );
    }

    public override void OnCommitRejected(ErrorCode error)
    {
        if (error is ErrorCode.StaleMemberEpoch or ErrorCode.IllegalGeneration && _isJoined)
        {
            SendHeartbeat(); // The heartbeat fetches the new member epoch. TxnOffsetCommit reports a stale epoch as ILLEGAL_GENERATION.
        }
        else if (_isJoined)
        {
            HandleError(error, null);
        }
    }

    private void Join()
    {
        _isJoined = true;
        _isHeartbeatInFlight = _isReconciling = false;
        _attempt++;
        _target = null;
        Generation = JoinEpoch;
        _sendFull = true;
        SendHeartbeat();
    }

    private void SendHeartbeat()
    {
        if (_isHeartbeatInFlight)
        {
            return;
        }

        _isHeartbeatInFlight = true;
        DueMs = long.MaxValue;
        var sendFull = _sendFull || Generation == JoinEpoch;
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = Settings.GroupId,
            MemberId = MemberId,
            MemberEpoch = Generation,
            InstanceId = Settings.InstanceId,
            RackId = sendFull ? Settings.Rack : null,
            RebalanceTimeoutMs = sendFull ? Settings.RebalanceTimeoutMs : -1,
            ServerAssignor = sendFull ? Settings.ServerAssignor : null,
        };
        if (sendFull || _sendTopics)
        {
            // Send an empty pattern instead of null, which would mean "unchanged".
            request.SubscribedTopicNames = [.. _topics];
            request.SubscribedTopicRegex = _pattern ?? "";
        }

        if (sendFull || _sendPartitions)
        {
            request.TopicPartitions =
            [
                .. OwnedPartitions
                    .GroupBy(owned => owned.Topic)
                    .Select(topic => new ConsumerGroupHeartbeatRequest.TopicPartitionsData
                    {
                        TopicId = _ids[topic.Key],
                        Partitions = [.. topic.Select(owned => owned.Partition)],
                    }),
            ];
        }

        _sendFull = _sendTopics = _sendPartitions = false;
        var attempt = _attempt;
        Host.Send<ConsumerGroupHeartbeatResponse>(request, Settings.SessionTimeoutMs, (response, failure) =>
        {
            if (attempt == _attempt && !HasFailed)
            {
                _isHeartbeatInFlight = false;
                OnHeartbeatResponse(response, failure);
            }
        });
    }

    private void OnHeartbeatResponse(ConsumerGroupHeartbeatResponse? response, CallFailure? failure)
    {
        if (response is null)
        {
            if (failure!.Error == ErrorCode.UnsupportedVersion)
            {
                FailWithHint(failure.Error, null);
                return;
            }

            if (!failure.Error.IsRetriable())
            {
                Fail(failure);
                return;
            }

            // The coordinator may have missed this heartbeat, so the next heartbeat must contain all fields.
            _sendFull = true;
            DueMs = Host.NowMs + Settings.RetryBackoffMs;
            return;
        }

        if (response.ErrorCode != ErrorCode.None)
        {
            HandleError(response.ErrorCode, response.ErrorMessage);
            return;
        }

        Generation = response.MemberEpoch;
        MemberId = response.MemberId ?? MemberId;
        _intervalMs = response.HeartbeatIntervalMs;
        DueMs = Host.NowMs + _intervalMs;
        _target = response.Assignment?.TopicPartitions ?? _target;
        Reconcile();
        if (_sendTopics || _sendPartitions)
        {
            SendHeartbeat();
        }
    }

    /// <summary>
    /// Reconciles with the target assignment. It revokes partitions first, because other members wait for them, then adds the new
    /// partitions and acknowledges the result.
    /// </summary>
    private void Reconcile()
    {
        if (_isReconciling || _target is not { } target)
        {
            return;
        }

        _isReconciling = true;
        _target = null;
        var attempt = _attempt;
        Host.ResolveTopicNames([.. target.Select(topic => topic.TopicId)], names =>
        {
            if (attempt != _attempt)
            {
                return;
            }

            var assigned = new List<TopicPartition>();
            foreach (var topic in target)
            {
                if (names.TryGetValue(topic.TopicId, out var name))
                {
                    _ids[name] = topic.TopicId;
                    assigned.AddRange(topic.Partitions.Select(partition => new TopicPartition(name, partition)));
                }
            }

            // A topic ID can be unresolved if the broker that served the metadata lags behind the coordinator.
            var lacksNames = names.Count < target.Count;
            TopicPartition[] revoked = [.. OwnedPartitions.Except(assigned)];
            if (revoked.Length == 0)
            {
                ApplyAssignment(assigned, lacksNames);
                return;
            }

            Listener.Revoke(revoked, () =>
            {
                if (attempt == _attempt)
                {
                    OwnedPartitions.RemoveAll(revoked.Contains);
                    ApplyAssignment(assigned, lacksNames);
                }
            });
        });
    }

    private void ApplyAssignment(List<TopicPartition> assigned, bool lacksNames)
    {
        AddPartitions([.. assigned.Except(OwnedPartitions)]);
        _isReconciling = false;
        _sendPartitions = true;
        SendHeartbeat();

        // A full heartbeat makes the coordinator repeat the assignment, which retries the unresolved topic IDs.
        _sendFull |= lacksNames;
        Reconcile();
    }

    private void HandleError(ErrorCode error, string? text)
    {
        switch (error)
        {
            case ErrorCode.UnknownMemberId or ErrorCode.FencedMemberEpoch:
            case ErrorCode.GroupIdNotFound when Generation != JoinEpoch: // The coordinator has lost the group, which a join creates again.
                LoseAll();
                Join();
                break;
            case ErrorCode.UnreleasedInstanceId when _isLeaveUnconfirmed:
                var leaving = _attempt + 1;
                Leave(() =>
                {
                    if (_attempt == leaving)
                    {
                        Join();
                    }
                });
                break;
            case var retriable when retriable.IsRetriable():
                _sendFull = true;
                DueMs = Host.NowMs + Settings.RetryBackoffMs;
                break;
            default:
                FailWithHint(error, text);
                break;
        }
    }
}
