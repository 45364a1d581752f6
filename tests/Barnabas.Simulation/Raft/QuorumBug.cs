using Barnabas.Broker.Network;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Raft;

/// <summary>A quorum bug that is planted in the disk or by rewriting a request.</summary>
internal enum QuorumBug
{
    None,

    /// <summary>A controller grants its vote before the vote is durable.</summary>
    VoteForgotten,

    /// <summary>A voter grants its vote to a candidate with a shorter log.</summary>
    ShorterLogElected,

    /// <summary>The leader does not detect that a follower's log has diverged.</summary>
    DivergedLogAccepted,
}

/// <summary>Plants the <see cref="QuorumBug"/> bugs. Stateless.</summary>
internal static class QuorumBugs
{
    /// <summary>Plants a disk bug.</summary>
    public static void Prepare(QuorumBug bug, SimDisk disk) =>
        PlantedBugs.Prepare(bug == QuorumBug.VoteForgotten ? PlantedBug.VoteNotSynced : PlantedBug.None, disk);

    /// <summary>Wraps a handler of the controller listener if the bug affects it.</summary>
    public static IRequestHandler Wrap(QuorumBug bug, IRequestHandler handler, Func<LogView> log) =>
        (bug, handler.Key) switch
        {
            (QuorumBug.ShorterLogElected, ApiKey.Vote) => new RewritingHandler<VoteRequest>(handler, message =>
            {
                var partition = message.Topics[0].Partitions[0];
                (partition.LastOffsetEpoch, partition.LastOffset) = (
                    partition.PreVote ? partition.ReplicaEpoch : partition.ReplicaEpoch - 1,
                    long.MaxValue
                );
            }),
            (QuorumBug.DivergedLogAccepted, ApiKey.Fetch) => new RewritingHandler<FetchRequest>(handler, message =>
            {
                var partition = message.Topics[0].Partitions[0];
                var localEpoch = log().Epochs.Entries.LastOrDefault(entry => entry.StartOffset < partition.FetchOffset);
                partition.LastFetchedEpoch = localEpoch.Epoch > 0 ? localEpoch.Epoch : partition.LastFetchedEpoch;
            }),
            _ => handler,
        };
}
