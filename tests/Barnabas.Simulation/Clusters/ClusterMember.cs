using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// A consumer group member that commits offsets for its assigned partitions, occasionally leaves, and rejoins. Owned by its loop.
/// </summary>
internal sealed class ClusterMember(WholeClusterWorld world, CommittedOffsets offsets, LinkLoop shared, Randomness random)
    : ClusterCommitter(world, offsets, shared, random)
{
    private const int Joins = 0, Leaves = -1;
    private readonly string _id = random.NextUuid().ToString();
    private List<int> _owned = [];
    private int _epoch = Joins;
    private bool _owesBeat;

    /// <inheritdoc/>
    public override bool IsDone => !OwesLook;

    /// <inheritdoc/>
    public override string ToString() => $"member {_id[..4]} in epoch {_epoch}";

    /// <inheritdoc/>
    protected override void Act()
    {
        if (GroupCoordinator == 0)
        {
            FindGroupCoordinator();
        }
        else if (OwesLook)
        {
            LookAtOffsets();
        }
        else if (!World.IsWriting)
        {
            Rest();
        }
        else if (_owned.Count == 0 || _owesBeat || Random.Chance(0.3))
        {
            Beat(_owned.Count > 0 && Random.Chance(0.05) ? Leaves : _epoch);
        }
        else
        {
            Commit(_owned[Random.Next(_owned.Count)]);
        }
    }

    private void Beat(int epoch)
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
        Ask<ConsumerGroupHeartbeatResponse>(GroupCoordinator, request, reply =>
        {
            var isHeard = Heed(
                reply?.ErrorCode, epoch == Leaves ? "leaves" : "beats", ErrorCode.FencedMemberEpoch, ErrorCode.UnknownMemberId, ErrorCode.GroupIdNotFound);
            if (epoch == Leaves || (!isHeard && GroupCoordinator != 0))
            {
                (_epoch, _owned) = (Joins, []);
            }
            else if (isHeard)
            {
                Invariant.EpochsMonotonic.Require(reply!.MemberEpoch >= _epoch, $"{this} received the lower epoch {reply.MemberEpoch}");
                var owned = reply.Assignment is { } assignment ? [.. assignment.TopicPartitions.SelectMany(topic => topic.Partitions).Order()] : _owned;
                OwesLook |= owned.Except(_owned).Any();
                (_epoch, _owesBeat, _owned) = (reply.MemberEpoch, _owned.Except(owned).Any(), owned);
            }

            Rest();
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
                    Name = WholeClusterWorld.Topic, TopicId = World.TopicId, Partitions = [new() { PartitionIndex = partition, CommittedOffset = offset }],
                },
            ],
        };
        Ask<OffsetCommitResponse>(GroupCoordinator, request, reply =>
        {
            var holds = Heed(
                reply?.Topics[0].Partitions[0].ErrorCode, $"commits offset {offset} of partition {partition}",
                ErrorCode.StaleMemberEpoch, ErrorCode.UnknownMemberId, ErrorCode.GroupIdNotFound);

            // If the coordinator was lost, the commit may or may not have taken effect.
            if (GroupCoordinator != 0)
            {
                Offsets.Settle(offset, holds);
                _owesBeat = !holds;
            }

            Rest();
        });
    }
}
