using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Faults;

/// <summary>Applies leader and ISR changes as the controller would, with a follower that never fetches. Stateless.</summary>
internal static class LeaderChanges
{
    /// <summary>The change that leaves the node as the leader and only ISR member.</summary>
    public const int LeaderOnly = 0;

    private const int WithFollower = 2;
    private const int Follower = 2;

    /// <summary>
    /// Raises the leader epoch of a coordinator's replica after a restart. The metadata never saw the injected changes, so its epoch is too
    /// low, and partitions would fence the coordinator's markers.
    /// </summary>
    public static void RestoreEpoch(Replica replica, int lastEpoch) =>
        replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                var state = replica.State;
                if (replica.Failure is null && state.IsLeader && state.LeaderEpoch <= lastEpoch)
                {
                    replica.UpdateState(state with { LeaderEpoch = lastEpoch + 1, PartitionEpoch = state.PartitionEpoch + 1 });
                }
            })
        );

    /// <summary>Applies one change to a replica, in a turn of its shard. <paramref name="pick"/> is 0 to 3.</summary>
    public static void Apply(SimWorld world, Replica replica, int pick) =>
        replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                // A stopping node loses leadership through the real metadata, which must not be mixed with injected changes.
                if (replica.Failure is not null || world.Node is not { IsOpen: true })
                {
                    return;
                }

                if (replica.State.IsLeader)
                {
                    Change(replica, pick);
                }
                else if (replica.State.LeaderId == Follower)
                {
                    RegainLeadership(world, replica);
                }
            })
        );

    private static void Change(Replica replica, int pick)
    {
        var state = replica.State;
        var next = state with { PartitionEpoch = state.PartitionEpoch + 1 };
        replica.UpdateState(
            pick switch
            {
                LeaderOnly or 1 => next with { Isr = [state.LeaderId] },
                WithFollower => next with { Isr = [state.LeaderId, Follower] },
                _ => next with
                {
                    LeaderId = Follower,
                    IsLeader = false,
                    LeaderEpoch = state.LeaderEpoch + 1,
                    Isr = [Follower, state.LeaderId],
                },
            }
        );
    }

    // The other leader had exactly the committed records, so everything after them is truncated. This node's high watermark may be lower:
    // with flush on ack, a recovered log waits for its first flush.
    private static void RegainLeadership(SimWorld world, Replica replica)
    {
        replica.PublishStaged(); // Publishes what was appended earlier in this turn.
        if (replica.Log.IsInJournal)
        {
            replica.Shard.Journal!.Shared.AfterDrain(() => Apply(world, replica, LeaderOnly));
            return;
        }

        var state = replica.State;
        var history = world.GetHistory(replica.TopicId, replica.Partition.Partition, replica.Partition.Topic);
        var end = history.CommittedEnd;
        history.ExpectTruncation(end);
        replica.Log.TruncateTo(end);
        replica.UpdateState(
            state with
            {
                LeaderId = 1,
                IsLeader = true,
                LeaderEpoch = state.LeaderEpoch + 1,
                PartitionEpoch = state.PartitionEpoch + 1,
                Isr = [1],
            }
        );
    }
}
