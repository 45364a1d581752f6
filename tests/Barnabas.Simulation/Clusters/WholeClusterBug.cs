using Barnabas.Broker.Network;
using Barnabas.Messages;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// A bug of production nodes: one of their checks reads a number for which it passes, or their disk does a little more than it is told. The
/// campaign has to find it.
/// </summary>
internal enum WholeClusterBug
{
    None,

    /// <summary>A leader answers a follower that asks in another epoch (KIP-320).</summary>
    StaleEpochAnswered,

    /// <summary>The controller takes a replica in that has started anew since its leader saw it in sync (KIP-903).</summary>
    FormerStartJoins,

    /// <summary>A broker that did not stop cleanly stays eligible to lead (KIP-966).</summary>
    UncleanStartEligible,

    /// <summary>A leader does not compare the epoch of a follower's last record with its own log (KIP-101, KIP-279).</summary>
    LastEpochUnread,

    /// <summary>An append for acks=all is answered when the leader has it.</summary>
    FollowersNotAwaited,

    /// <summary>A follower cuts its log in the middle of a batch.</summary>
    FollowerCutsInBatch,
}

/// <summary>Plants the bugs. Stateless.</summary>
internal static class WholeClusterBugs
{
    private const int Any = -1;

    /// <summary>What is done to the disk.</summary>
    public static void Prepare(WholeClusterBug bug, SimDisk disk)
    {
        if (bug == WholeClusterBug.FollowerCutsInBatch)
        {
            disk.CutsTo = (path, length) =>
                path.Contains($"/{WholeClusterWorld.Topic}-", StringComparison.Ordinal) && path.EndsWith(".log", StringComparison.Ordinal)
                    ? Math.Max(0, length - 7) : length;
        }
    }

    /// <summary>A handler of the brokers' listener, or one with a bug before it.</summary>
    public static IRequestHandler BeforeBroker(WholeClusterBug bug, IRequestHandler handler) => (bug, handler.Key) switch
    {
        (WholeClusterBug.StaleEpochAnswered, ApiKey.Fetch) => MisreadFetch(handler, asked => asked.CurrentLeaderEpoch = Any),
        (WholeClusterBug.LastEpochUnread, ApiKey.Fetch) => MisreadFetch(handler, asked => asked.LastFetchedEpoch = Any),
        (WholeClusterBug.FollowersNotAwaited, ApiKey.Produce) => new MisreadHandler<ProduceRequest>(handler, message => message.Acks = 1),
        _ => handler,
    };

    /// <summary>A handler of the controller's listener, or one with a bug before it.</summary>
    public static IRequestHandler BeforeController(WholeClusterBug bug, SimNode node, IRequestHandler handler) => (bug, handler.Key) switch
    {
        (WholeClusterBug.FormerStartJoins, ApiKey.AlterPartition) => new MisreadHandler<AlterPartitionRequest>(handler, message =>
        {
            foreach (var member in message.Topics.SelectMany(topic => topic.Partitions).SelectMany(asked => asked.NewIsrWithEpochs))
            {
                member.BrokerEpoch = Any;
            }
        }),
        (WholeClusterBug.UncleanStartEligible, ApiKey.BrokerRegistration) => new MisreadHandler<BrokerRegistrationRequest>(
            handler, message => message.PreviousBrokerEpoch = node.Image.Brokers.Find(message.BrokerId)?.Epoch ?? Any),
        _ => handler,
    };

    private static MisreadHandler<FetchRequest> MisreadFetch(IRequestHandler handler, Action<FetchRequest.FetchPartition> misread) =>
        new(handler, message => message.Topics.ForEach(topic => topic.Partitions.ForEach(misread)));
}
