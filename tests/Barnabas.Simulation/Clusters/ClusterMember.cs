using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// A consumer group member that commits offsets for its assigned partitions, occasionally leaves, and rejoins. Owned by its loop.
/// </summary>
internal sealed class ClusterMember(WholeClusterWorld world, CommittedOffsets offsets, PeerConnectionPool shared, Randomness random)
    : ClusterCommitter(world, offsets, shared, random)
{
    private const int JoinEpoch = 0,
        LeaveEpoch = -1;
    private readonly string _id = random.NextUuid().ToString();
    private List<int> _owned = [];
    private int _epoch = JoinEpoch;
    private bool _mustHeartbeat;

    /// <inheritdoc/>
    public override bool IsDone => !MustVerifyOffsets;

    /// <inheritdoc/>
    public override string ToString() => $"member {_id[..4]} in epoch {_epoch}";

    /// <inheritdoc/>
    protected override void SendNext()
    {
        if (GroupCoordinator == 0)
        {
            FindGroupCoordinator();
        }
        else if (MustVerifyOffsets)
        {
            VerifyOffsets();
        }
        else if (!World.IsWriting)
        {
            Backoff();
        }
        else if (_owned.Count == 0 || _mustHeartbeat || Random.Chance(0.3))
        {
            Heartbeat(_owned.Count > 0 && Random.Chance(0.05) ? LeaveEpoch : _epoch);
        }
        else
        {
            Commit(_owned[Random.Next(_owned.Count)]);
        }
    }

    private void Heartbeat(int epoch)
    {
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = Offsets.Group,
            MemberId = _id,
            MemberEpoch = epoch,
            RebalanceTimeoutMs = 3_000,
            SubscribedTopicNames = [WholeClusterWorld.Topic],
            TopicPartitions = _owned.Count == 0 ? [] : [new() { TopicId = World.TopicId, Partitions = _owned }],
        };
        Send<ConsumerGroupHeartbeatResponse>(GroupCoordinator, request, reply =>
        {
            var isAccepted = HandleError(
                reply?.ErrorCode,
                epoch == LeaveEpoch ? "leaves" : "beats",
                ErrorCode.FencedMemberEpoch,
                ErrorCode.UnknownMemberId,
                ErrorCode.GroupIdNotFound
            );
            if (epoch == LeaveEpoch || (!isAccepted && GroupCoordinator != 0))
            {
                (_epoch, _owned) = (JoinEpoch, []);
            }
            else if (isAccepted)
            {
                Invariant.EpochsMonotonic.Require(reply!.MemberEpoch >= _epoch, $"{this} received the lower epoch {reply.MemberEpoch}");
                var owned = reply.Assignment is { } assignment
                    ? [.. assignment.TopicPartitions.SelectMany(topic => topic.Partitions).Order()]
                    : _owned;
                MustVerifyOffsets |= owned.Except(_owned).Any();
                (_epoch, _mustHeartbeat, _owned) = (reply.MemberEpoch, _owned.Except(owned).Any(), owned);
            }

            Backoff();
        });
    }

    private void Commit(int partition)
    {
        var offset = Offsets.Next(partition);
        var request = new OffsetCommitRequest
        {
            GroupId = Offsets.Group,
            MemberId = _id,
            GenerationIdOrMemberEpoch = _epoch,
            Topics =
            [
                new()
                {
                    Name = WholeClusterWorld.Topic,
                    TopicId = World.TopicId,
                    Partitions = [new() { PartitionIndex = partition, CommittedOffset = offset }],
                },
            ],
        };
        Send<OffsetCommitResponse>(GroupCoordinator, request, reply =>
        {
            var isCommitted = HandleError(
                reply?.Topics[0].Partitions[0].ErrorCode,
                $"commits offset {offset} of partition {partition}",
                ErrorCode.StaleMemberEpoch,
                ErrorCode.UnknownMemberId,
                ErrorCode.GroupIdNotFound
            );

            // If the coordinator was lost, the commit may or may not have taken effect.
            if (GroupCoordinator != 0)
            {
                Offsets.Settle(offset, isCommitted);
                _mustHeartbeat = !isCommitted;
            }

            Backoff();
        });
    }
}
