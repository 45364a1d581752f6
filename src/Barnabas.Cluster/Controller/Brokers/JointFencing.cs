namespace Barnabas.Cluster.Controller.Brokers;

/// <summary>
/// Postpones a fencing while all brokers may be down, so that a single decision fences them. Fencing them one by one would hand each
/// partition to the broker that is fenced last, as its only ISR member. That is the broker that has not returned, and nothing would
/// show that it has committed no records alone. Stateless.
/// </summary>
public static class JointFencing
{
    /// <summary>
    /// Returns whether these brokers must stay unfenced, because other unfenced brokers remain and all of those are silent. The wait ends
    /// with a heartbeat, or when their sessions expire.
    /// </summary>
    public static bool MustWait(ControllerStateMachine stateMachine, IReadOnlyCollection<int> brokerIds)
    {
        // The sessions of brokers that have stopped together expire up to one heartbeat interval apart.
        var silentSinceUs = stateMachine.NowUs - (stateMachine.Settings.BrokerSessionTimeoutMs * 1000L * 2 / 3);
        var hasOthers = false;
        foreach (var broker in stateMachine.Image.Brokers.Values)
        {
            if (broker.IsFenced || brokerIds.Contains(broker.Id))
            {
                continue;
            }

            if (
                stateMachine.IsLocalBroker(broker.Id, broker.IncarnationId) || stateMachine.Sessions.WasHeardAfter(silentSinceUs, broker.Id)
            )
            {
                return false;
            }

            hasOthers = true;
        }

        return hasOthers;
    }
}
