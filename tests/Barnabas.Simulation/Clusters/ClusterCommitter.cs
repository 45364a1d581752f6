using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>A client that commits offsets of a group, and asks each coordinator that it finds whether they are there. Owned as every client is.</summary>
internal abstract class ClusterCommitter(WholeClusterWorld world, CommittedOffsets offsets, LinkLoop shared, Randomness random)
    : ClusterClient(world, shared, random)
{
    /// <summary>True while it has yet to ask for the offsets.</summary>
    public bool OwesLook { get; set; }

    protected CommittedOffsets Offsets => offsets;

    /// <summary>The node that coordinates the group, or 0.</summary>
    protected int GroupCoordinator { get; private set; }

    protected void FindGroupCoordinator() => FindCoordinator(0, offsets.Group, node => (GroupCoordinator, OwesLook) = (node, true));

    /// <summary>Asks for the offsets, and has the answer judged.</summary>
    protected void LookAtOffsets()
    {
        // Who is deposed and has not heard of it tells what was so a moment ago.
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
            if (Heed(reply?.Groups[0].ErrorCode, "asks for offsets") && reply!.Groups[0].Topics[0].Partitions is var told
                && told.TrueForAll(each => Heed(each.ErrorCode, $"is told offset {each.CommittedOffset}", ErrorCode.UnstableOffsetCommit)))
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

    /// <summary>True for an answer without an error; any error but those that are expected says that the coordinator has to be found again.</summary>
    protected bool Heed(ErrorCode? error, string what, params ReadOnlySpan<ErrorCode> expected)
    {
        World.Say($"{this} {what} by {GroupCoordinator}: {error}");
        if (error is null or ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress)
        {
            GroupCoordinator = 0;
            return false;
        }

        Invariant.ExpectedErrors.Require(error == ErrorCode.None || expected.Contains(error.Value), $"{this} {what} by {GroupCoordinator}: {error}");
        return error == ErrorCode.None;
    }
}
