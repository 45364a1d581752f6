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
        var byOnline = List(nodeId, directories, image)
            .Where(replica => replica.IsEligible(nodeId))
            .ToLookup(replica => online.Contains(replica.State.GetDirectory(nodeId)));

        // The controller cannot identify an absent log that was not reported, such as that of a follower whose high watermark was still 0.
        return byOnline[true].Any(replica => !replica.HasCopy) ? PreviousEpochs.Unclean
            : byOnline[false].Any() ? PreviousEpochs.WithoutOfflineReplicas(epoch)
            : epoch;
    }

    /// <summary>Returns the assignments that keep the replicas with removed partition directories from being elected.</summary>
    public static List<ReplicaAssignment> FindElectable(int nodeId, NodeDirectories directories, MetadataImage image) =>
        [
            .. from replica in List(nodeId, directories, image)
            where replica.IsRemoved && (replica.IsEligible(nodeId) || replica.State.Isr.IsEmpty)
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
            select Inspect(new(topic.Name, entry.Index), topic.Id, entry.Item);

        AssignedReplica Inspect(TopicPartition name, Uuid topicId, PartitionImage state)
        {
            // If the assigned directory has the log of an earlier topic with this name, the entry belongs to that log.
            var assigned = state.GetDirectory(nodeId);
            var hasCopy = copies[name]
                .Any(copy => copy.Found.TopicId is { } id ? id == topicId || copy.DirectoryId == assigned : copy.Found.Error is not null);
            var isRemoved =
                !hasCopy
                && directories.Logs.Any(log =>
                    log.Id == assigned && (log.HighWatermarks.FindLoaded(name) > 0 || log.HadFuture(name, topicId))
                );
            return new(topicId, name.Partition, state, hasCopy, isRemoved);
        }
    }

    private sealed record AssignedReplica(Uuid TopicId, int Index, PartitionImage State, bool HasCopy, bool IsRemoved)
    {
        public bool IsEligible(int nodeId) => State.Isr.Contains(nodeId) || State.EligibleLeaderReplicas.Contains(nodeId);
    }
}
