using Barnabas.Base;
using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;

namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>
/// Finds the replicas whose logs a starting broker no longer has. If the empty replacement of one were elected, its peers would truncate
/// their records. Use it before the logs are opened, which prunes the checkpoints. Stateless.
/// </summary>
internal static class AbsentReplicas
{
    /// <summary>Returns the previous epoch to register with, so that the controller leaves no such replica in an ELR.</summary>
    public static long GetPreviousEpoch(int nodeId, NodeDirectories directories, MetadataImage image)
    {
        var epoch = directories.PreviousBrokerEpoch;
        if (epoch < 0)
        {
            return PreviousEpochs.Unclean;
        }

        Uuid[] online = [DirectoryIds.Unassigned, DirectoryIds.Migrating, .. directories.Logs.Select(directory => directory.Id)];
        var eligible = List(nodeId, directories, image).Where(replica => replica.IsEligible(nodeId)).ToList();
        var hasOffline = eligible.RemoveAll(replica => !online.Contains(replica.State.GetDirectory(nodeId))) > 0;
        var hasLostDisk = hasOffline || image.Brokers.Find(nodeId)?.Directories.Except(online).Any() == true;

        // The controller cannot identify an absent log that was not reported. A lost disk also takes its checkpoint with it.
        return eligible.Exists(replica => replica.Log != LogState.Present && (replica.Log != LogState.NotCreated || hasLostDisk))
                ? PreviousEpochs.Unclean
            : hasOffline ? PreviousEpochs.WithoutOfflineReplicas(epoch)
            : epoch;
    }

    /// <summary>Returns the assignments that keep the replicas with removed partition directories from being elected.</summary>
    public static List<ReplicaAssignment> FindElectable(int nodeId, NodeDirectories directories, MetadataImage image) =>
        [
            .. from replica in List(nodeId, directories, image)
            where replica.Log == LogState.Removed && (replica.IsEligible(nodeId) || replica.State.Isr.IsEmpty)
            select new ReplicaAssignment(replica.TopicId, replica.Index, DirectoryIds.Missing),
        ];

    // The broker removes a log's checkpoint entry before its directory, so an entry distinguishes a removed log from a new one.
    private static IEnumerable<AssignedReplica> List(int nodeId, NodeDirectories directories, MetadataImage image)
    {
        var copies = directories
            .Logs.SelectMany(log => log.Partitions, (log, found) => (DirectoryId: log.Id, Found: found))
            .ToLookup(copy => copy.Found.Partition);
        return from topic in image.Topics.All
            from entry in topic.Partitions.Index()
            where entry.Item.Replicas.Length > 1 && entry.Item.Replicas.Contains(nodeId)
            let log = Inspect(new(topic.Name, entry.Index), topic.Id, entry.Item.GetDirectory(nodeId))
            select new AssignedReplica(topic.Id, entry.Index, entry.Item, log);

        LogState Inspect(TopicPartition name, Uuid topicId, Uuid assigned)
        {
            // If a directory has the log of an earlier topic with this name, the entry belongs to that log.
            var named = copies[name];
            if (
                named.Any(copy =>
                    copy.Found.TopicId is { } id ? id == topicId || copy.DirectoryId == assigned : copy.Found.Error is not null
                )
            )
            {
                return LogState.Present;
            }

            var logs = directories
                .Logs.Where(log => !named.Any(copy => copy.DirectoryId == log.Id && copy.Found.TopicId is not null))
                .ToList();
            return logs.Exists(log => log.Id == assigned && (log.HighWatermarks.FindLoaded(name) > 0 || log.HadFuture(name, topicId)))
                    ? LogState.Removed
                : logs.Exists(log => log.HighWatermarks.FindLoaded(name) is not null || !log.HighWatermarks.WasLoaded)
                    ? LogState.PossiblyRemoved
                : LogState.NotCreated;
        }
    }

    private enum LogState
    {
        Present,

        /// <summary>The broker stopped before it created the log.</summary>
        NotCreated,

        /// <summary>The log may have had committed records, because a follower learns the high watermark late.</summary>
        PossiblyRemoved,

        Removed,
    }

    private sealed record AssignedReplica(Uuid TopicId, int Index, PartitionImage State, LogState Log)
    {
        public bool IsEligible(int nodeId) => State.Isr.Contains(nodeId) || State.EligibleLeaderReplicas.Contains(nodeId);
    }
}
