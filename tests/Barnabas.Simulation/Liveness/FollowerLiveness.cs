using System.Runtime.CompilerServices;
using Barnabas.Broker.Replication.Fetchers;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Liveness;

/// <summary>Checks that a replica fetcher leaves no partition behind. Stateless.</summary>
internal static class FollowerLiveness
{
    public static void Verify(int node, ReplicaFetcher fetcher)
    {
        foreach (var followed in ReaderState.GetPartitions(fetcher))
        {
            // The fetcher learns of a failure, a rewind or a new epoch in a later turn.
            var replica = followed.Replica;
            var isUndisturbed = replica.Failure is null && replica.Suspensions == followed.Suspensions;
            if (!followed.IsBusy && isUndisturbed && replica.State.LeaderEpoch == followed.LeaderEpoch)
            {
                Invariant.FollowerPositionSent.Require(
                    IsInFlight(fetcher) && (HasSentPosition(followed) || ReaderState.GetQueue(fetcher).Contains(followed)),
                    $"node {node}: {replica.Partition} is at {FollowerPosition.From(replica)}, which its fetcher will not send; "
                        + $"the session has {(followed.IsInSession ? followed.Requested.ToString() : "no position")}"
                );
            }
        }
    }

    // The follower's own retention can advance its log start offset and empty its log. The leader waits for neither.
    private static bool HasSentPosition(FollowedPartition followed)
    {
        var (sent, actual) = (followed.Requested, FollowerPosition.From(followed.Replica));
        return followed.IsInSession
            && sent.EndOffset == actual.EndOffset
            && (sent.LastEpoch == actual.LastEpoch || followed.Replica.View.LogStartOffset == actual.EndOffset)
            && (
                followed.AwaitsLogStart
                || sent.StartOffset >= Math.Min(followed.Replica.View.LogStartOffset, followed.Replica.Following.LogStartOffset)
            );
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_isInFlight")]
    private static extern ref bool IsInFlight(ReplicaFetcher fetcher);
}
