using Barnabas.Messages;

namespace Barnabas.Broker.Membership.Bootstrap;

/// <summary>
/// Judges when a controller that has lost its disk may vote again. It has forgotten what it had acknowledged and whom it had elected, so that a
/// majority of the others has to hold all of it: they have the log to its end, and follow a leader since this node began to ask. Owned by who asks.
/// </summary>
/// <param name="nodeId">The node that has lost its disk.</param>
internal sealed class OthersAreWhole(int nodeId)
{
    private readonly Dictionary<int, long> _fetchedMs = [];
    private int _epoch = -1;

    /// <summary>Takes what the leader says of the voters; true once enough of them have everything.</summary>
    public bool Judge(DescribeQuorumResponse.PartitionData quorum)
    {
        if (quorum.LeaderEpoch != _epoch)
        {
            _epoch = quorum.LeaderEpoch;
            _fetchedMs.Clear();
        }

        var end = quorum.CurrentVoters.Find(voter => voter.ReplicaId == quorum.LeaderId)?.LogEndOffset ?? long.MaxValue;
        var whole = 0;
        foreach (var voter in quorum.CurrentVoters)
        {
            // The first time that is heard of may be from before this node died.
            var isFollowing = voter.ReplicaId == quorum.LeaderId
                || (!_fetchedMs.TryAdd(voter.ReplicaId, voter.LastFetchTimestamp) && voter.LastFetchTimestamp > _fetchedMs[voter.ReplicaId]);
            whole += voter.ReplicaId != nodeId && isFollowing && voter.LogEndOffset >= end ? 1 : 0;
        }

        return whole > quorum.CurrentVoters.Count / 2;
    }
}
