using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Workloads;

using OwnedTopic = ConsumerGroupHeartbeatRequest.TopicPartitionsData;

/// <summary>
/// A consumer-protocol group member. It sends heartbeats, revokes partitions after a delay, commits offsets, changes its subscription, and
/// sometimes leaves or stalls. Owned by the simulator's thread.
/// </summary>
internal sealed class ConsumerClient : OwnerClient
{
    private readonly string? _assignor;
    private List<string> _names = [];
    private string? _pattern;
    private bool _sendsFullState;

    public ConsumerClient(SimWorld world, string name, OwnershipModel group, Randomness workload)
        : base(world, name, group, workload) =>
        _assignor = workload.Next(3) switch
        {
            0 => "range",
            1 => "uniform",
            _ => null,
        };

    /// <inheritdoc/>
    protected override int ThinkUs() =>
        World.IsHealing
            ? 100_000
            : Random.Next(
                Random.Chance(0.03) ? 2_000_000
                : Random.Chance(0.2) ? 300_000
                : 40_000
            );

    /// <inheritdoc/>
    protected override void OnDisconnected()
    {
        base.OnDisconnected();
        _sendsFullState = true;
    }

    /// <inheritdoc/>
    protected override void ActAsMember()
    {
        if (Epoch == 0)
        {
            Join();
        }
        else if (Random.Next(100) < World.Scenario.LeavePercent)
        {
            Leave(Instance is not null && Random.Chance(0.6) ? -2 : -1);
        }
        else if ((Random.Chance(0.25) && Owned.Count > 0 && TryCommit()) || (Random.Chance(0.1) && Owned.Count > 0 && TryFetch()))
        {
            return;
        }
        else
        {
            if (Random.Chance(0.08))
            {
                ChooseSubscription();
                _sendsFullState = true;
            }

            Heartbeat();
        }
    }

    /// <inheritdoc/>
    protected override bool HandleMemberError(ErrorCode error)
    {
        switch (error)
        {
            case ErrorCode.StaleMemberEpoch:
                // The response that raised the epoch was lost.
                _sendsFullState = true;
                return true;
            case ErrorCode.FencedMemberEpoch
            or ErrorCode.UnknownMemberId
            or ErrorCode.FencedInstanceId
            or ErrorCode.GroupIdNotFound
            or ErrorCode.UnreleasedInstanceId:
                Reset();
                return true;
            default:
                return false;
        }
    }

    private void ChooseSubscription()
    {
        _names = ChooseTopics(0.7);
        _pattern = Random.Chance(0.15) ? "topic.*" : "";
    }

    private void Join()
    {
        ChooseSubscription();
        if (_names.Count > 0)
        {
            MemberId = Random.NextUuid().ToString();
            Heartbeat();
        }
    }

    private void Heartbeat()
    {
        if (Target is not null && Random.Chance(0.6))
        {
            Revoke();
        }

        var joins = Epoch == 0;
        var sendsFullState = joins || _sendsFullState || Random.Chance(0.1);
        _sendsFullState = false;
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = Group.Name,
            MemberId = MemberId,
            InstanceId = Instance,
            MemberEpoch = Epoch,
            RebalanceTimeoutMs = sendsFullState ? 1_000 + Random.Next(1_500) : -1,
            SubscribedTopicNames = sendsFullState ? _names : null,
            SubscribedTopicRegex = sendsFullState ? _pattern : null,
            ServerAssignor = sendsFullState ? _assignor : null,
            TopicPartitions =
                joins ? []
                : sendsFullState || Random.Chance(0.7) ? GetOwnedPartitions()
                : null,
        };
        var id = MemberId;
        SendRequest<ConsumerGroupHeartbeatResponse>(
            request,
            1,
            reply =>
            {
                if (!HandleError(reply.ErrorCode, $"a heartbeat in epoch {request.MemberEpoch}"))
                {
                    // The coordinator may or may not have processed the heartbeat.
                    _sendsFullState = true;
                }
                else if (id == MemberId)
                {
                    OnHeartbeatResponse(reply);
                }
            },
            repeatable: request.TopicPartitions is null
        );
    }

    private void OnHeartbeatResponse(ConsumerGroupHeartbeatResponse reply)
    {
        Invariant.EpochsMonotonic.Require(
            reply.MemberEpoch >= Epoch,
            $"{Name}: the member epoch decreased from {Epoch} to {reply.MemberEpoch}"
        );
        Epoch = reply.MemberEpoch;
        if (reply.Assignment is { } assignment)
        {
            ApplyAssignment(assignment.TopicPartitions.SelectMany(topic => topic.Partitions.Select(at => (topic.TopicId, at))));
        }

        Group.OnAssigned(this);
    }

    private void Leave(int epoch)
    {
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = Group.Name,
            MemberId = MemberId,
            InstanceId = Instance,
            MemberEpoch = epoch,
        };
        Reset();
        SendRequest<ConsumerGroupHeartbeatResponse>(request, 1, reply => HandleError(reply.ErrorCode, "leaving"));
    }

    private List<OwnedTopic> GetOwnedPartitions() =>
        [
            .. Owned
                .GroupBy(at => at.Topic)
                .OrderBy(topic => topic.Key.ToString(), StringComparer.Ordinal)
                .Select(topic => new OwnedTopic { TopicId = topic.Key, Partitions = [.. topic.Select(at => at.Partition).Order()] }),
        ];
}
