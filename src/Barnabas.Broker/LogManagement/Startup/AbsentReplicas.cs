using Barnabas.Base;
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
    /// <summary>Returns whether a clean restart would leave such a replica in an ELR.</summary>
    public static bool IsAnyEligible(int nodeId, NodeDirectories directories, MetadataImage image)
    {
        Uuid[] online = [DirectoryIds.Unassigned, DirectoryIds.Migrating, .. directories.Logs.Select(directory => directory.Id)];
        return List(nodeId, directories, image)
            .Where(replica => replica.State.Isr.Contains(nodeId) || replica.State.EligibleLeaderReplicas.Contains(nodeId))
            .Any(replica => replica.IsRemoved || !online.Contains(replica.State.GetDirectory(nodeId)));
    }

    /// <summary>Returns the assignments that keep the replicas with removed partition directories from being elected.</summary>
    public static List<ReplicaAssignment> FindElectable(int nodeId, NodeDirectories directories, MetadataImage image) =>
        [
            .. from replica in List(nodeId, directories, image)
            where replica.IsRemoved && !replica.State.CanBeReplicatedTo(nodeId)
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
            let isRemoved = IsRemoved(new(topic.Name, entry.Index), topic.Id, entry.Item.GetDirectory(nodeId))
            select new AssignedReplica(topic.Id, entry.Index, entry.Item, isRemoved);

        // If the assigned directory has the log of an earlier topic with this name, the entry belongs to that log.
        bool IsRemoved(TopicPartition name, Uuid topicId, Uuid assigned) =>
            !copies[name]
                .Any(copy => copy.Found.TopicId is { } id ? id == topicId || copy.DirectoryId == assigned : copy.Found.Error is not null)
            && directories.Logs.Any(log => log.Id == assigned && (log.HighWatermarks.FindLoaded(name) > 0 || log.HadFuture(name, topicId)));
    }

    private sealed record AssignedReplica(Uuid TopicId, int Index, PartitionImage State, bool IsRemoved);
}
