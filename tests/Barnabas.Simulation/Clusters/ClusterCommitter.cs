using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>A client that commits a group's offsets, and verifies them with every coordinator that it finds. Owned by its loop.</summary>
internal abstract class ClusterCommitter(WholeClusterWorld world, CommittedOffsets offsets, PeerConnectionPool shared, Randomness random)
    : ClusterClient(world, shared, random)
{
    /// <summary>Whether the client still has to fetch and verify the offsets.</summary>
    public bool MustVerifyOffsets { get; set; }

    protected CommittedOffsets Offsets => offsets;

    /// <summary>The ID of the group coordinator, or 0.</summary>
    protected int GroupCoordinator { get; private set; }

    protected void FindGroupCoordinator() =>
        FindCoordinator(0, offsets.Group, node => (GroupCoordinator, MustVerifyOffsets) = (node, true));

    /// <summary>Fetches the committed offsets and verifies them.</summary>
    protected void VerifyOffsets()
    {
        // A deposed coordinator that has not learned of its replacement may return stale offsets.
        var (isCurrentCoordinator, newest) = (World.Checker.GroupCoordinator == GroupCoordinator, offsets.Latest);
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
                    Topics =
                    [
                        new()
                        {
                            Name = WholeClusterWorld.Topic,
                            TopicId = World.TopicId,
                            PartitionIndexes = partitions,
                        },
                    ],
                },
            ],
        };
        Send<OffsetFetchResponse>(GroupCoordinator, request, reply =>
        {
            if (
                HandleError(reply?.Groups[0].ErrorCode, "fetches offsets")
                && reply!.Groups[0].Topics[0].Partitions is var fetched
                && fetched.TrueForAll(each =>
                    HandleError(each.ErrorCode, $"receives offset {each.CommittedOffset}", ErrorCode.UnstableOffsetCommit)
                )
            )
            {
                if (isCurrentCoordinator)
                {
                    fetched.ForEach(each => offsets.Verify(each.PartitionIndex, each.CommittedOffset, newest[each.PartitionIndex]));
                    MustVerifyOffsets = false;
                }
                else
                {
                    GroupCoordinator = 0;
                }
            }

            Backoff();
        });
    }

    /// <summary>
    /// Returns whether the response has no error. A coordinator error triggers a new lookup, and an unexpected error is a violation.
    /// </summary>
    protected bool HandleError(ErrorCode? error, string description, params ReadOnlySpan<ErrorCode> expected)
    {
        World.Log($"{this} {description} (coordinator {GroupCoordinator}): {error}");
        if (error is null or ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress)
        {
            GroupCoordinator = 0;
            return false;
        }

        Invariant.ExpectedErrors.Require(
            error == ErrorCode.None || expected.Contains(error.Value),
            $"{this} {description} (coordinator {GroupCoordinator}): {error}"
        );
        return error == ErrorCode.None;
    }
}
