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
    private const int EpochToJoin = 0, EpochToLeave = -1, EpochToPause = -2;

    private readonly Dictionary<string, Uuid> _ids = new(StringComparer.Ordinal);
    private IReadOnlyCollection<string> _topics = [];
    private string? _pattern;
    private List<ConsumerGroupHeartbeatResponse.TopicPartitions>? _target;
    private bool _isIn, _isAsking, _isReconciling;

    // The fields that the next heartbeat must include.
    private bool _tellsAll, _tellsTopics, _tellsPartitions;
    private int _intervalMs;

    // Increases with each join or leave, so that stale responses and revocations are ignored.
    private int _attempt;

    public ConsumerMembership(MemberSettings settings, IMemberHost host, IPartitionKeeper keeper)
        : base(settings, host, keeper)
    {
        MemberId = Guid.NewGuid().ToString();
        _intervalMs = settings.HeartbeatIntervalMs;
    }

    public override void Subscribe(IReadOnlyCollection<string> topics, string? pattern)
    {
        (_topics, _pattern, _tellsTopics) = (topics, pattern, true);
        if (!_isIn)
        {
            Join();
        }
        else
        {
            Beat();
        }
    }

    public override void Tick()
    {
        if (DueMs <= Host.NowMs)
        {
            Beat();
        }
    }

    public override void StepOut()
    {
        Leave(() => { });
        LoseAll();
    }

    public override void Return()
    {
        if (!_isIn && !IsOver)
        {
            Join();
        }
    }

    public override void Leave(Action left)
    {
        var wasIn = _isIn && !IsOver;
        (_isIn, _isAsking, _isReconciling) = (false, false, false);
        _attempt++;
        DueMs = long.MaxValue;
        if (!wasIn)
        {
            left();
            return;
        }

        Host.Ask<ConsumerGroupHeartbeatResponse>(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = Settings.GroupId,
                MemberId = MemberId,
                MemberEpoch = Settings.InstanceId is null ? EpochToLeave : EpochToPause,
                InstanceId = Settings.InstanceId,
            },
            LeaveLimitMs,
            (_, _) => left());
    }

    public override void Refused(ErrorCode error)
    {
        if (error is ErrorCode.StaleMemberEpoch or ErrorCode.IllegalGeneration && _isIn)
        {
            Beat(); // A new epoch is pending. Transactional commits report this as ILLEGAL_GENERATION.
        }
        else if (_isIn)
        {
            Judge(error, null);
        }
    }

    private void Join()
    {
        _isIn = true;
        _isAsking = _isReconciling = false;
        _attempt++;
        _target = null;
        Generation = EpochToJoin;
        _tellsAll = true;
        Beat();
    }

    private void Beat()
    {
        if (_isAsking)
        {
            return;
        }

        _isAsking = true;
        DueMs = long.MaxValue;
        var tellsAll = _tellsAll || Generation == EpochToJoin;
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = Settings.GroupId,
            MemberId = MemberId,
            MemberEpoch = Generation,
            InstanceId = Settings.InstanceId,
            RackId = tellsAll ? Settings.Rack : null,
            RebalanceTimeoutMs = tellsAll ? Settings.RebalanceTimeoutMs : -1,
            ServerAssignor = tellsAll ? Settings.ServerAssignor : null,
        };
        if (tellsAll || _tellsTopics)
        {
            // Null would mean "unchanged".
            request.SubscribedTopicNames = [.. _topics];
            request.SubscribedTopicRegex = _pattern ?? "";
        }

        if (tellsAll || _tellsPartitions)
        {
            request.TopicPartitions = [.. Held.GroupBy(at => at.Topic).Select(topic => new ConsumerGroupHeartbeatRequest.TopicPartitionsData
            {
                TopicId = _ids[topic.Key],
                Partitions = [.. topic.Select(at => at.Partition)],
            })];
        }

        _tellsAll = _tellsTopics = _tellsPartitions = false;
        var attempt = _attempt;
        Host.Ask<ConsumerGroupHeartbeatResponse>(request, Settings.SessionTimeoutMs, (response, fault) =>
        {
            if (attempt == _attempt && !IsOver)
            {
                _isAsking = false;
                Answered(response, fault);
            }
        });
    }

    private void Answered(ConsumerGroupHeartbeatResponse? response, CallFault? fault)
    {
        if (response is null)
        {
            if (fault!.Error == ErrorCode.UnsupportedVersion)
            {
                FailFor(fault.Error, null);
                return;
            }

            if (!fault.Error.IsRetriable())
            {
                Fail(fault);
                return;
            }

            // The coordinator may have missed the heartbeat, so the next one must be complete.
            _tellsAll = true;
            DueMs = Host.NowMs + Settings.RetryMs;
            return;
        }

        if (response.ErrorCode != ErrorCode.None)
        {
            Judge(response.ErrorCode, response.ErrorMessage);
            return;
        }

        Generation = response.MemberEpoch;
        MemberId = response.MemberId ?? MemberId;
        _intervalMs = response.HeartbeatIntervalMs;
        DueMs = Host.NowMs + _intervalMs;
        _target = response.Assignment?.TopicPartitions ?? _target;
        Reconcile();
        if (_tellsTopics || _tellsPartitions)
        {
            Beat();
        }
    }

    /// <summary>
    /// Reconciles with the target assignment: revokes first, because other members wait for that, then assigns and acknowledges.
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
        Host.Name([.. target.Select(topic => topic.TopicId)], names =>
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

            // The broker that served the metadata may lag behind the coordinator.
            var lacksNames = names.Count < target.Count;
            TopicPartition[] gone = [.. Held.Except(assigned)];
            if (gone.Length == 0)
            {
                Take(assigned, lacksNames);
                return;
            }

            Keeper.Revoke(gone, () =>
            {
                if (attempt == _attempt)
                {
                    Held.RemoveAll(gone.Contains);
                    Take(assigned, lacksNames);
                }
            });
        });
    }

    private void Take(List<TopicPartition> assigned, bool lacksSome)
    {
        Gain([.. assigned.Except(Held)]);
        _isReconciling = false;
        _tellsPartitions = true;
        Beat();

        // A full heartbeat makes the coordinator repeat the assignment, so unresolved topics are retried with the next one.
        _tellsAll |= lacksSome;
        Reconcile();
    }

    private void Judge(ErrorCode error, string? text)
    {
        switch (error)
        {
            case ErrorCode.UnknownMemberId or ErrorCode.FencedMemberEpoch:
                LoseAll();
                Join();
                break;
            case var retriable when retriable.IsRetriable():
                _tellsAll = true;
                DueMs = Host.NowMs + Settings.RetryMs;
                break;
            default:
                FailFor(error, text);
                break;
        }
    }
}
