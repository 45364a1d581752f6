using Barnabas.Broker.Membership.Bootstrap;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Membership;

/// <summary>Checks when a controller that has lost its disk may vote again.</summary>
public sealed class VoterRejoinCheckTests
{
    [Fact]
    public void Voting_requires_a_majority_of_the_others_to_be_caught_up_since_the_first_check()
    {
        var others = new VoterRejoinCheck(nodeId: 1);

        // The leader's first report may predate this node's failure.
        Assert.False(others.IsSafe(Quorum(epoch: 5, end: 10, fetchedMs: 100)));
        Assert.False(others.IsSafe(Quorum(epoch: 5, end: 10, fetchedMs: 100)));
        Assert.False(others.IsSafe(Quorum(epoch: 5, end: 9, fetchedMs: 200)));
        Assert.False(others.IsSafe(Quorum(epoch: 6, end: 10, fetchedMs: 300)));
        Assert.True(others.IsSafe(Quorum(epoch: 6, end: 10, fetchedMs: 400)));
    }

    private static DescribeQuorumResponse.PartitionData Quorum(int epoch, long end, long fetchedMs) =>
        new()
        {
            LeaderId = 2,
            LeaderEpoch = epoch,
            CurrentVoters =
            [
                new()
                {
                    ReplicaId = 1,
                    LogEndOffset = 10,
                    LastFetchTimestamp = fetchedMs,
                },
                new()
                {
                    ReplicaId = 2,
                    LogEndOffset = 10,
                    LastFetchTimestamp = fetchedMs,
                },
                new()
                {
                    ReplicaId = 3,
                    LogEndOffset = end,
                    LastFetchTimestamp = fetchedMs,
                },
            ],
        };
}
