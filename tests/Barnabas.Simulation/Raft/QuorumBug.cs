using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Raft;

/// <summary>A bug of the quorum, planted in the disk or in what a controller reads of a request: the campaign has to find it.</summary>
internal enum QuorumBug
{
    None,

    /// <summary>A vote is given before it is on the disk.</summary>
    VoteForgotten,

    /// <summary>Somebody is elected whose log lacks what others have.</summary>
    ShorterLogElected,

    /// <summary>A follower whose last records are others than the leader's copies on behind them.</summary>
    OtherLogFollowed,
}

/// <summary>Plants the bugs. Stateless.</summary>
internal static class QuorumBugs
{
    /// <summary>What is done to the disk.</summary>
    public static void Prepare(QuorumBug bug, SimDisk disk) => PlantedBugs.Prepare(
        bug == QuorumBug.VoteForgotten ? PlantedBug.VoteNotSynced : PlantedBug.None, disk);

    /// <summary>A handler of the controller's listener, or one with a bug before it.</summary>
    public static IRequestHandler Wrap(QuorumBug bug, IRequestHandler handler, Func<LogView> log) => (bug, handler.Key) switch
    {
        (QuorumBug.ShorterLogElected, ApiKey.Vote) => new MisreadHandler<VoteRequest>(handler, message =>
        {
            var asked = message.Topics[0].Partitions[0];
            (asked.LastOffsetEpoch, asked.LastOffset) = (asked.PreVote ? asked.ReplicaEpoch : asked.ReplicaEpoch - 1, long.MaxValue);
        }),
        (QuorumBug.OtherLogFollowed, ApiKey.Fetch) => new MisreadHandler<FetchRequest>(handler, message =>
        {
            var asked = message.Topics[0].Partitions[0];
            var own = log().Epochs.Entries.LastOrDefault(entry => entry.StartOffset < asked.FetchOffset);
            asked.LastFetchedEpoch = own.Epoch > 0 ? own.Epoch : asked.LastFetchedEpoch;
        }),
        _ => handler,
    };
}
