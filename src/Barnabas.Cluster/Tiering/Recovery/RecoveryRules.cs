using Barnabas.Cluster.Partitions;
using Barnabas.Log.Tiering;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Cluster.Tiering.Recovery;

/// <summary>Decides from a replica's state whether its log may lack uploaded records. Stateless; call it on the replica's shard.</summary>
internal static class RecoveryRules
{
    /// <summary>Returns whether a replica that becomes the leader must first compare its log with the uploaded records.</summary>
    public static bool IsNeeded(Replica replica, ReplicaState state) =>
        state is { Config.Tiering: not null, LeaderEpoch: > 0 }
        && (
            state.IsUncleanlyElected
            || replica.Log.Origin == LogOrigin.Recovering
            // The controller elects the only replica cleanly, even if its directory was removed or replaced.
            || (state.ReplicaCount == 1 && replica.Log.Origin == LogOrigin.Replaced)
            // A failback empties the replicas whose local records all follow the common end.
            || (
                state.Config.FindSettings<MirrorTopicSettings>() is { State: MirrorState.Truncating } mirror
                && replica.View.LogEndOffset < mirror.GetEnd(replica.Partition.Partition)
            )
        );

    /// <summary>Returns whether a leader has other files or was out of sync, as opposed to one that has merely crashed.</summary>
    public static bool HasLostRecords(Replica leader) =>
        !leader.HasKeptFiles || leader.State is { IsUncleanlyElected: true, IsReelected: false, ReplicaCount: > 1 };

    /// <summary>Makes <see cref="HasLostRecords"/> outlast a restart, until the replica serves or follows another leader.</summary>
    public static void UpdateMarker(Replica replica)
    {
        var isWaiting = replica.IsRecovering || replica.State is { LeaderId: < 0, ReplicaCount: 1 };
        if (isWaiting && HasLostRecords(replica))
        {
            RecoveryMarker.Create(replica.Log);
        }
        else if (replica.State.LeaderId >= 0)
        {
            RecoveryMarker.Remove(replica.Log);
        }
    }
}
