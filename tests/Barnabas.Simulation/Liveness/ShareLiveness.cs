using System.Runtime.CompilerServices;
using Barnabas.Base;
using Barnabas.Cluster.Shares;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Cluster.Shares.Sessions;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Liveness;

/// <summary>Checks the sessions and the parked fetches of a share group on one broker. Stateless.</summary>
internal static class ShareLiveness
{
    public const string IdleMember = "share member waits for an idle partition";

    public static void Verify(int node, LocalShareGroup group, FaultCounts coverage)
    {
        foreach (var session in group.Sessions)
        {
            if (session.WaitingFetch is null && session.Active.Count == GetPartitions(session).Count)
            {
                continue;
            }

            Invariant.FetchWakeUp.Require(
                session.WaitingFetch is null || ReaderState.IsParked(group.Waiters) || ReaderState.HasWakeUp(group.Waiters),
                $"node {node}: {session.MemberId} waits, but its share group does not"
            );
            foreach (var entry in GetPartitions(session).Values)
            {
                if (session.WaitingFetch is not null && !entry.IsActive)
                {
                    coverage.AddOnce(IdleMember);
                }

                if (entry.Share is { } share && HasResult(group, share))
                {
                    VerifyNotified(node, entry, share);
                }
            }
        }
    }

    private static void VerifyNotified(int node, SessionPartition entry, SharePartition share)
    {
        var (session, isReported) = (entry.Session, ReaderState.HasReport(share.Readers));
        Invariant.IdlePartitionReported.Require(
            entry.IsActive || isReported,
            $"node {node}: {share.Replica.Partition} is idle in the share session of {session.MemberId}, but has records or an error"
        );
        if (session.WaitingFetch is { MinBytes: <= 1 } fetch && !IsCancelled(fetch))
        {
            var waiters = session.Group.Waiters;
            var isQueued = PrivateField<ShareGroupWaiters, Queue<SharePartitionReaders>>.Get(waiters).Contains(share.Readers);
            Invariant.FetchWakeUp.Require(
                (isReported || isQueued) && ReaderState.HasWakeUp(waiters),
                $"node {node}: {share.Replica.Partition} could complete the share fetch of {session.MemberId}, which has no wake-up"
            );
        }
    }

    // Searching for records without a valid session would request the recheck that the broker must request itself.
    private static bool HasResult(LocalShareGroup group, SharePartition share) =>
        share.Failure is not null
        || share.Replica.CheckLeader(-1) != ErrorCode.None
        || (group.Shard.Dependencies.HasValidSession() && share.GetAvailableBytes() > 0 && !NeedsRecheck(group));

    private static Dictionary<(Uuid, int), SessionPartition> GetPartitions(ShareSession session) =>
        PrivateField<ShareSession, Dictionary<(Uuid, int), SessionPartition>>.Get(session);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_needsRecheck")]
    private static extern ref bool NeedsRecheck(LocalShareGroup group);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_IsCancelled")]
    private static extern bool IsCancelled(ShareCall call);
}
