using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller.Brokers;

/// <summary>
/// Postpones a fencing that would leave a partition only to brokers that may be down too, so that a single decision fences all of them.
/// Fencing them one by one would hand the partition to the broker that is fenced last, as its only ISR member. If that broker does not
/// return, nothing shows that it has committed no records alone. Stateless.
/// </summary>
internal static class JointFencing
{
    /// <summary>
    /// Returns the latest time at which a broker whose session has expired can have stopped. It has missed a heartbeat by then.
    /// </summary>
    public static long GetSilentSinceUs(ControllerStateMachine stateMachine) =>
        stateMachine.NowUs - (stateMachine.Settings.BrokerSessionTimeoutMs * 1000L * 2 / 3);

    /// <summary>
    /// Returns the brokers for which the fencing of <see cref="BrokerSessions.Down"/> must wait. They would take over a partition, and
    /// none of its successors has shown a sign of life since the failure. The wait ends with such a sign, or when they are down too.
    /// </summary>
    public static SortedSet<int> FindAwaited(ControllerStateMachine stateMachine)
    {
        var (image, sessions) = (stateMachine.Image, stateMachine.Sessions);
        var down = sessions.Down.ToHashSet();
        var silent = image
            .Brokers.Values.Where(broker =>
                broker.IsActive
                && !down.Contains(broker.Id)
                && !stateMachine.IsLocalBroker(broker.Id, broker.IncarnationId)
                && !sessions.HasOutlivedDown(broker.Id)
            )
            .Select(broker => broker.Id)
            .ToHashSet();
        SortedSet<int> awaited = [];
        if (down.Count == 0 || silent.Count == 0)
        {
            return awaited;
        }

        var election = new LeaderElection(image, stateMachine.Settings);
        List<int> successors = [];
        Predicate<int> isSilent = silent.Contains;
        Action<int> addAwaited = id => awaited.Add(id);
        foreach (var topic in image.Topics.All)
        {
            foreach (var partition in topic.Partitions)
            {
                ListSuccessors(election, partition, down, successors);
                if (successors.TrueForAll(isSilent))
                {
                    successors.ForEach(addAwaited);
                }
            }
        }

        return awaited;
    }

    // Lists the ISR after the fencing, or nothing if the fencing does not change it.
    private static void ListSuccessors(LeaderElection election, PartitionImage partition, HashSet<int> down, List<int> successors)
    {
        successors.Clear();
        var isChanged = false;
        foreach (var id in partition.Isr)
        {
            if (down.Contains(id))
            {
                isChanged = true;
            }
            else if (election.CanLead(partition, id))
            {
                successors.Add(id);
            }
        }

        if (!isChanged)
        {
            successors.Clear();
        }
        else if (
            successors.Count == 0
            && election.FindFirstAvailable(partition, partition.EligibleLeaderReplicas.RemoveAll(down.Contains)) is >= 0 and var eligibleId
        )
        {
            successors.Add(eligibleId);
        }
    }
}
