using Barnabas.Broker.Network;
using Barnabas.Messages;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// A bug planted in the production nodes of a cluster, by rewriting a request field so that a check passes or by corrupting a disk
/// operation.
/// </summary>
internal enum WholeClusterBug
{
    None,

    /// <summary>A leader serves a follower fetch that has the wrong leader epoch (KIP-320).</summary>
    StaleLeaderEpochServed,

    /// <summary>The controller adds a replica to the ISR although it restarted after the leader saw it catch up (KIP-903).</summary>
    StaleBrokerEpochJoinsIsr,

    /// <summary>A broker remains an eligible leader replica after an unclean shutdown (KIP-966).</summary>
    UncleanShutdownStaysEligible,

    /// <summary>A leader ignores the last fetched epoch of a follower (KIP-101, KIP-279).</summary>
    LastFetchedEpochIgnored,

    /// <summary>A leader acknowledges acks=all without waiting for its followers.</summary>
    FollowersNotAwaited,

    /// <summary>A follower truncates its log in the middle of a batch.</summary>
    FollowerTruncatesMidBatch,
}

/// <summary>Plants the <see cref="WholeClusterBug"/> bugs. Stateless.</summary>
internal static class WholeClusterBugs
{
    private const int Any = -1;

    /// <summary>Plants a disk bug.</summary>
    public static void Prepare(WholeClusterBug bug, SimDisk disk)
    {
        if (bug == WholeClusterBug.FollowerTruncatesMidBatch)
        {
            disk.TruncatesTo = (path, length) =>
                path.Contains($"/{WholeClusterWorld.Topic}-", StringComparison.Ordinal) && path.EndsWith(".log", StringComparison.Ordinal)
                    ? Math.Max(0, length - 7)
                    : length;
        }
    }

    /// <summary>Wraps a handler of the broker listener if the bug affects it.</summary>
    public static IRequestHandler WrapBrokerHandler(WholeClusterBug bug, IRequestHandler handler) =>
        (bug, handler.Key) switch
        {
            (WholeClusterBug.StaleLeaderEpochServed, ApiKey.Fetch) => RewriteFetch(handler, partition =>
                partition.CurrentLeaderEpoch = Any
            ),
            (WholeClusterBug.LastFetchedEpochIgnored, ApiKey.Fetch) => RewriteFetch(handler, partition => partition.LastFetchedEpoch = Any),
            (WholeClusterBug.FollowersNotAwaited, ApiKey.Produce) => new RewritingHandler<ProduceRequest>(handler, message =>
                message.Acks = 1
            ),
            _ => handler,
        };

    /// <summary>Wraps a handler of the controller listener if the bug affects it.</summary>
    public static IRequestHandler WrapControllerHandler(WholeClusterBug bug, SimNode node, IRequestHandler handler) =>
        (bug, handler.Key) switch
        {
            (WholeClusterBug.StaleBrokerEpochJoinsIsr, ApiKey.AlterPartition) => new RewritingHandler<AlterPartitionRequest>(
                handler,
                message =>
                {
                    foreach (
                        var member in message
                            .Topics.SelectMany(topic => topic.Partitions)
                            .SelectMany(partition => partition.NewIsrWithEpochs)
                    )
                    {
                        member.BrokerEpoch = Any;
                    }
                }
            ),
            (WholeClusterBug.UncleanShutdownStaysEligible, ApiKey.BrokerRegistration) => new RewritingHandler<BrokerRegistrationRequest>(
                handler,
                message => message.PreviousBrokerEpoch = node.Image.Brokers.Find(message.BrokerId)?.Epoch ?? Any
            ),
            _ => handler,
        };

    private static RewritingHandler<FetchRequest> RewriteFetch(IRequestHandler handler, Action<FetchRequest.FetchPartition> rewrite) =>
        new(handler, message => message.Topics.ForEach(topic => topic.Partitions.ForEach(rewrite)));
}
