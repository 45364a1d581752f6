using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Liveness;

/// <summary>A bug that loses a notification, planted by removing it from a broker's state.</summary>
internal enum LivenessBug
{
    None,

    /// <summary>A fetch session does not learn of a change of an idle partition.</summary>
    SessionReportLost,

    /// <summary>A fetch session learns of a change, but its parked fetch is not woken.</summary>
    SessionNotWoken,

    /// <summary>A share group without a parked fetch does not learn of a change of an idle partition.</summary>
    ShareReportLost,

    /// <summary>A share group learns of a change, but its parked fetches are not woken.</summary>
    ShareGroupNotWoken,

    /// <summary>A replica fetcher forgets that a partition is new or has advanced.</summary>
    PositionNotQueued,
}

/// <summary>Plants the <see cref="LivenessBug"/> bugs. Stateless.</summary>
internal static class LivenessBugs
{
    /// <summary>Lets the bug strike whenever a replica of the main topic changes.</summary>
    public static void Plant(LivenessBug bug, WholeClusterWorld world) =>
        world.Checker.ReplicaChanged += (host, replica) =>
        {
            if (host.Liveness is not null && replica.Partition.Topic == WholeClusterWorld.Topic)
            {
                Strike(bug, host);
            }
        };

    private static void Strike(LivenessBug bug, ClusterHost host)
    {
        var readers = bug is LivenessBug.SessionReportLost or LivenessBug.SessionNotWoken
            ? host.Liveness!.Fetches.Sessions.Select(session => session.Changes)
            : ReaderState
                .GetShareGroups(host.Node!.Broker)
                .Where(group => bug == LivenessBug.ShareGroupNotWoken || !ReaderState.IsParked(group.Waiters))
                .Select(group => group.Waiters.Changes);
        switch (bug)
        {
            case LivenessBug.SessionReportLost or LivenessBug.ShareReportLost:
                readers.ToList().ForEach(changes => changes.Take());
                break;
            case LivenessBug.SessionNotWoken or LivenessBug.ShareGroupNotWoken:
                readers.ToList().ForEach(changes => PrivateField<FetchWaiters, LoopWaiters[]>.Set(changes.Waiters, []));
                break;
            case LivenessBug.PositionNotQueued:
                ReaderState.GetFetchers(host.Node!.Broker).ToList().ForEach(fetcher => ReaderState.GetQueue(fetcher).Clear());
                break;
        }
    }
}
