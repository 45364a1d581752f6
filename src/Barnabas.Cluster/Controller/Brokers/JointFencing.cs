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
    // Processes that are killed together begin to refuse connections within this time.
    private const long JointDeathUs = 100_000;

    /// <summary>
    /// Returns whether the fencing of <see cref="BrokerSessions.Down"/> must wait, because it would leave a partition only to brokers that
    /// may be down too. Those are the brokers without a recent heartbeat, and all other processes just after the death of one.
    /// </summary>
    public static bool MustWait(ControllerStateMachine stateMachine)
    {
        var (image, sessions) = (stateMachine.Image, stateMachine.Sessions);
        var down = sessions.Down.ToHashSet();
        var isDeathRecent = stateMachine.NowUs < sessions.LastDeathUs + JointDeathUs;

        // A broker that has stopped together with one whose session has expired has been silent for at least this long.
        var silentSinceUs = stateMachine.NowUs - (stateMachine.Settings.BrokerSessionTimeoutMs * 1000L * 2 / 3);

        // A failure of several brokers is worth the wait for another heartbeat.
        silentSinceUs = down.Count > 1 ? Math.Max(silentSinceUs, sessions.LastDeathUs) : silentSinceUs;
        var doubtful = image
            .Brokers.Values.Where(broker =>
                broker.IsActive
                && !down.Contains(broker.Id)
                && !stateMachine.IsLocalBroker(broker.Id, broker.IncarnationId)
                && (isDeathRecent || sessions.IsSilentSince(silentSinceUs, broker.Id))
            )
            .Select(broker => broker.Id)
            .ToHashSet();
        if (down.Count == 0 || doubtful.Count == 0)
        {
            return false;
        }

        var election = new LeaderElection(image, stateMachine.Settings);
        List<int> successors = [];
        Predicate<int> isDoubtful = doubtful.Contains;
        return image
            .Topics.All.SelectMany(topic => topic.Partitions)
            .Any(partition =>
            {
                ListSuccessors(election, partition, down, successors);
                return successors.Count > 0 && successors.TrueForAll(isDoubtful);
            });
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
