using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>A client that commits a group's offsets, and verifies them with every coordinator that it finds. Owned by its loop.</summary>
internal abstract class ClusterCommitter(WholeClusterWorld world, CommittedOffsets offsets, LinkLoop shared, Randomness random)
    : ClusterClient(world, shared, random)
{
    /// <summary>Whether the client still has to fetch and verify the offsets.</summary>
    public bool OwesLook { get; set; }

    protected CommittedOffsets Offsets => offsets;

    /// <summary>The ID of the group coordinator, or 0.</summary>
    protected int GroupCoordinator { get; private set; }

    protected void FindGroupCoordinator() => FindCoordinator(0, offsets.Group, node => (GroupCoordinator, OwesLook) = (node, true));

    /// <summary>Fetches the committed offsets and verifies them.</summary>
    protected void LookAtOffsets()
    {
        // A deposed coordinator that has not learned of its replacement may return stale offsets.
        var (isJudged, newest) = (World.Watch.GroupCoordinator == GroupCoordinator, offsets.Newest);
        List<int> partitions = [.. Enumerable.Range(0, WholeClusterWorld.Partitions)];
        var request = new OffsetFetchRequest
        {
            RequireStable = true,
            Groups =
            [
                new()
                {
                    GroupId = offsets.Group,
                    MemberEpoch = -1,
                    Topics = [new() { Name = WholeClusterWorld.Topic, TopicId = World.TopicId, PartitionIndexes = partitions }],
                },
            ],
        };
        Ask<OffsetFetchResponse>(GroupCoordinator, request, reply =>
        {
            if (Heed(reply?.Groups[0].ErrorCode, "fetches offsets") && reply!.Groups[0].Topics[0].Partitions is var told
                && told.TrueForAll(each => Heed(each.ErrorCode, $"receives offset {each.CommittedOffset}", ErrorCode.UnstableOffsetCommit)))
            {
                if (isJudged)
                {
                    told.ForEach(each => offsets.Match(each.PartitionIndex, each.CommittedOffset, newest[each.PartitionIndex]));
                    OwesLook = false;
                }
                else
                {
                    GroupCoordinator = 0;
                }
            }

            Rest();
        });
    }

    /// <summary>
    /// Returns whether the response has no error. A coordinator error triggers a new lookup, and an unexpected error is a violation.
    /// </summary>
    protected bool Heed(ErrorCode? error, string what, params ReadOnlySpan<ErrorCode> expected)
    {
        World.Say($"{this} {what} (coordinator {GroupCoordinator}): {error}");
        if (error is null or ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress)
        {
            GroupCoordinator = 0;
            return false;
        }

        Invariant.ExpectedErrors.Require(error == ErrorCode.None || expected.Contains(error.Value), $"{this} {what} (coordinator {GroupCoordinator}): {error}");
        return error == ErrorCode.None;
    }
}
