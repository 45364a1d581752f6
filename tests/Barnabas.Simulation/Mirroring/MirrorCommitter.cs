using Barnabas.Messages;
using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Mirroring;

/// <summary>A consumer of the source, which commits offsets for all partitions. Owned by its loop.</summary>
/// <param name="world">The source.</param>
/// <param name="getOffset">Returns the next offset to commit for a partition.</param>
internal sealed class MirrorCommitter(WholeClusterWorld world, Func<int, long> getOffset)
    : ClusterCommitter(world, new CommittedOffsets(Group), world.Connections, world.Random.Split())
{
    public const string Group = "readers";

    private long[]? _pending;

    /// <inheritdoc/>
    public override bool IsDone => _pending is null;

    /// <inheritdoc/>
    public override string ToString() => Group;

    /// <inheritdoc/>
    protected override void SendNext()
    {
        if (GroupCoordinator == 0)
        {
            FindGroupCoordinator();
        }
        else if (World.IsWriting || !IsDone)
        {
            Commit(_pending ??= [.. Enumerable.Range(0, WholeClusterWorld.Partitions).Select(getOffset)]);
        }
        else
        {
            Backoff();
        }
    }

    private void Commit(long[] offsets)
    {
        var topic = new OffsetCommitRequest.OffsetCommitRequestTopic { Name = Topic.Name, TopicId = Topic.Id };
        topic.Partitions.AddRange(
            offsets.Select(
                (offset, index) => new OffsetCommitRequest.OffsetCommitRequestPartition { PartitionIndex = index, CommittedOffset = offset }
            )
        );
        Send<OffsetCommitResponse>(GroupCoordinator, new OffsetCommitRequest { GroupId = Group, Topics = [topic] }, reply =>
        {
            if (HandleError(reply?.Topics[0].Partitions[0].ErrorCode, $"commits {string.Join(' ', offsets)}"))
            {
                _pending = null;
            }

            Backoff();
        });
    }
}
