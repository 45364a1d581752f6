using Barnabas.Broker.Handlers.Fetching;
using Barnabas.Broker.Node;
using Barnabas.Cluster.Partitions;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Liveness;

/// <summary>
/// Detects a lost wake-up in one broker, before an append, a timeout or a reconnection can hide it. Owned by the simulator's thread.
/// </summary>
internal sealed class LivenessChecker(int node, BrokerStage broker, FetchHandler handler, FaultCounts coverage)
{
    // Checking all readers after every step would make the simulation much slower.
    private const int FullCheckSteps = 32;

    private readonly Dictionary<Replica, (long, long, long, long, int, int)> _seen = [];
    private bool _hasReplicaChanged;
    private long _steps;

    public FetchLiveness Fetches { get; } = new(broker, handler, coverage);

    /// <summary>Notes a replica that has a new view or state, which need not differ for its readers.</summary>
    public void Observe(Replica replica)
    {
        var (view, state) = (replica.View, replica.State);
        var visible = (
            view.LogStartOffset,
            view.LastStableOffset,
            view.HighWatermark,
            view.LogEndOffset,
            state.LeaderEpoch,
            state.PartitionEpoch
        );
        _hasReplicaChanged |= _seen.GetValueOrDefault(replica) != visible;
        _seen[replica] = visible;
    }

    /// <summary>Checks the readers that a step may have had to notify, and all readers every few steps.</summary>
    /// <param name="loop">The name of the loop that has run, or an empty string after an event.</param>
    public void Verify(string loop)
    {
        var isFull = ++_steps % FullCheckSteps == 0;
        if (isFull || _hasReplicaChanged)
        {
            Fetches.Verify(node);
        }

        if (isFull || _hasReplicaChanged || loop.StartsWith("shares", StringComparison.Ordinal))
        {
            foreach (var group in ReaderState.GetShareGroups(broker))
            {
                ShareLiveness.Verify(node, group, coverage);
            }
        }

        if (isFull || loop.StartsWith("fetcher", StringComparison.Ordinal))
        {
            foreach (var fetcher in ReaderState.GetFetchers(broker))
            {
                FollowerLiveness.Verify(node, fetcher);
            }
        }

        _hasReplicaChanged = false;
    }
}
