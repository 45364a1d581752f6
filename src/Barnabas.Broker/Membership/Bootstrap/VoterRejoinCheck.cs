using Barnabas.Messages;

namespace Barnabas.Broker.Membership.Bootstrap;

/// <summary>
/// Decides when a controller that has lost its disk may vote again. It has forgotten its votes and acknowledged records, so a majority of
/// the voters, not counting it, must have the whole log and must have fetched from the leader since this check began. Owned by its caller.
/// </summary>
/// <param name="nodeId">The node that has lost its disk.</param>
internal sealed class VoterRejoinCheck(int nodeId)
{
    private readonly Dictionary<int, long> _fetchedMs = [];
    private int _epoch = -1;

    /// <summary>Evaluates the leader's DescribeQuorum response, and returns whether enough voters are caught up.</summary>
    public bool IsSafe(DescribeQuorumResponse.PartitionData quorum)
    {
        if (quorum.LeaderEpoch != _epoch)
        {
            _epoch = quorum.LeaderEpoch;
            _fetchedMs.Clear();
        }

        var end = quorum.CurrentVoters.Find(voter => voter.ReplicaId == quorum.LeaderId)?.LogEndOffset ?? long.MaxValue;
        var caughtUp = 0;
        foreach (var voter in quorum.CurrentVoters)
        {
            // The first fetch timestamp that is observed may predate this node's failure, so only a later one counts.
            var isFollowing =
                voter.ReplicaId == quorum.LeaderId
                || (
                    !_fetchedMs.TryAdd(voter.ReplicaId, voter.LastFetchTimestamp) && voter.LastFetchTimestamp > _fetchedMs[voter.ReplicaId]
                );
            caughtUp += voter.ReplicaId != nodeId && isFollowing && voter.LogEndOffset >= end ? 1 : 0;
        }

        return caughtUp > quorum.CurrentVoters.Count / 2;
    }
}
