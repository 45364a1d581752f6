using Barnabas.Cluster.Controller.Policies;
using Barnabas.Cluster.Metadata;
using LogEnd = Barnabas.Messages.BrokerHeartbeatRequest.LogEnd;

namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>Chooses the leader of an offline partition from the logs of its available replicas. Immutable.</summary>
/// <param name="image">The metadata.</param>
/// <param name="topic">The topic's name.</param>
/// <param name="partition">The partition.</param>
/// <param name="logs">The reported logs by broker ID, in replica order.</param>
/// <param name="lastId">The last leader if it is available, or <see cref="LeaderElection.NoBroker"/>.</param>
internal sealed class LogChoice(MetadataImage image, string topic, PartitionImage partition, Dictionary<int, LogEnd> logs, int lastId)
{
    /// <summary>Returns whether a replica has confirmed all committed records, and has kept everything that it has confirmed.</summary>
    public bool Qualifies(int id) =>
        partition.Isr.IsEmpty && partition.LastComplete.Contains(id) && logs.GetValueOrDefault(id) is { IsSynced: true };

    /// <summary>Returns the replica that may be elected without an operator, or <see cref="LeaderElection.NoBroker"/>.</summary>
    public int FindAutomatic()
    {
        // One replica would suffice, but a disk that was restored from a snapshot qualifies too.
        var qualified = logs.Keys.Where(Qualifies).ToList();
        if (qualified.Count >= 2)
        {
            return qualified
                .OrderByDescending(id => (LogEnds.GetRank(logs[id]), id == lastId))
                .FirstOrDefault(id => qualified.TrueForAll(other => MayWin(logs[id], logs[other])), LeaderElection.NoBroker);
        }

        return logs.ContainsKey(lastId) && (partition.HasNoCompleteReplica || Qualifies(lastId)) ? FindLatest() : LeaderElection.NoBroker;
    }

    /// <summary>Returns the replica for an operator's unclean election, or <see cref="LeaderElection.NoBroker"/>.</summary>
    public int FindBest() =>
        FindAutomatic() is not LeaderElection.NoBroker and var id ? id
        : lastId == LeaderElection.NoBroker || logs.ContainsKey(lastId) ? FindLatest()
        : lastId;

    // A higher epoch alone proves nothing, because a later leader may have committed other records of a lower epoch at the same offsets.
    private int FindLatest() =>
        logs.Where(log =>
                lastId == LeaderElection.NoBroker || (LogEnds.Continues(log.Value, logs[lastId]) && MayExtend(log.Value, logs[lastId]))
            )
            .OrderByDescending(log => LogEnds.GetRank(log.Value))
            .Select(log => log.Key)
            .FirstOrDefault(lastId);

    // For the same reason, a restored log can outrank a complete one.
    private bool MayWin(LogEnd log, LogEnd other) =>
        LogEnds.MayHaveCommitted(log, other) && (log.EndOffset <= other.EndOffset || MayExtend(log, other));

    private bool MayExtend(LogEnd longer, LogEnd other) =>
        TopicPolicy.All.All(policy => policy.MayElectLonger(image, topic, other, longer));
}
