using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Decides where a replica without a log may be created, and reports the directories of replicas, or that they are offline, to the
/// controller. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class ReplicaPlacer(LocalReplicasDependencies dependencies, DirectoryAssignments assignments, Func<MetadataImage> image)
{
    /// <summary>
    /// Whether this broker may report a replica that is empty or outdated. Once reported, the replica can be elected, and the other
    /// replicas then truncate to match it. That is acceptable only if it is outside the ISR or unclean elections are enabled.
    /// </summary>
    public bool MayLackRecords(string topic, PartitionImage partition) =>
        partition.CanBeReplicatedTo(dependencies.NodeId) || dependencies.AllowsUncleanElection(image(), topic);

    /// <summary>Returns the directory for a new log. If creating it would lose data, reports it as offline and returns null.</summary>
    public ReplicaDirectory? ChooseDirectory(TopicImage topic, int index, ReplicaDirectory? preferred, bool isStartup)
    {
        var partition = topic.Partitions[index];
        if (preferred is not null && MayLackRecords(topic.Name, partition))
        {
            return preferred;
        }

        var assigned = partition.GetDirectory(dependencies.NodeId);
        var name = new TopicPartition(topic.Name, index);
        if (dependencies.Directories.Find(assigned)?.Files.HadMove(name, topic.Id) == true && !MayLackRecords(topic.Name, partition))
        {
            // A move was interrupted after it had reported this directory, and its source is absent.
            assignments.AddOffline(topic.Id, index, assigned, DirectoryIds.Missing);
            ReportMissing(name, topic.Id, assigned, isStartup);
            return null;
        }

        // If a failed replica is in no directory, the operator has removed it. Any peers must not truncate to match an empty log.
        var isGivenUp = assigned == DirectoryIds.Lost && partition.Replicas.Length == 1;
        var directory = dependencies.Directories.ChooseDirectory(assigned, () => isGivenUp || MayLackRecords(topic.Name, partition));
        if (directory is null)
        {
            ReportMissing(name, topic.Id, assigned, isStartup);
            return null;
        }

        return preferred ?? directory;
    }

    /// <summary>Whether a log has lost committed records while the broker was stopped, and could still be elected.</summary>
    public bool WouldTruncatePeers(FoundLog found, PartitionImage partition)
    {
        // The controller already distrusts a replica after a crash or a restore. An earlier startup may have reported this one as lost.
        var (name, files, assigned) = (found.Log.Partition, found.Directory.Files, partition.GetDirectory(dependencies.NodeId));
        return partition.Replicas.Length > 1
            && (files.WasClean || found.Log.HasLostEnd ? assigned != DirectoryIds.Outdated : assigned == DirectoryIds.Lost)
            && (found.Log.HasLostEnd || files.HighWatermarks.FindLoaded(name) > found.Log.LogEndOffset)
            && (partition.EligibleLeaderReplicas.Contains(dependencies.NodeId) || !partition.CanBeReplicatedTo(dependencies.NodeId))
            && !dependencies.AllowsUncleanElection(image(), name.Topic);
    }

    /// <summary>Whether the metadata marks the replica as restored from an old copy.</summary>
    public bool IsOutdated(Replica replica) =>
        image().Topics.Find(replica.TopicId)?.Find(replica.Partition.Partition)?.GetDirectory(dependencies.NodeId) == DirectoryIds.Outdated;

    /// <summary>Reports the replica's directory, unless that would make an outdated replica electable.</summary>
    public void ReportDirectory(Replica replica, PartitionImage partition)
    {
        var assigned = partition.GetDirectory(dependencies.NodeId);
        if (assigned != DirectoryIds.Outdated || (MayLackRecords(replica.Partition.Topic, partition) && !IsResigning(replica, partition)))
        {
            assignments.Add(replica, dependencies.Directories.GetDirectory(replica), assigned);
        }
    }

    // A controller of Kafka or of an earlier release leaves such a replica in the ELR.
    private bool IsResigning(Replica replica, PartitionImage partition) =>
        replica.Log.Missing is not null && partition.EligibleLeaderReplicas.Contains(dependencies.NodeId);

    private void ReportMissing(TopicPartition name, Uuid topicId, Uuid assigned, bool isStartup)
    {
        if (!dependencies.Directories.AreAllOnline)
        {
            dependencies.Report(
                $"{name} is not in any usable log directory (assigned: {assigned}): it is offline until its directory is restored"
            );
            return;
        }

        assignments.AddOffline(topicId, name.Partition, assigned, DirectoryIds.Missing);
        if (assigned != DirectoryIds.Missing || isStartup)
        {
            dependencies.Report(
                $"{name} is not in any usable log directory: it is offline until its directory is restored or another replica is elected. "
                    + $"If its records are lost, run 'barnabas cluster elect {name.Topic} --partition {name.Partition} --unclean'"
            );
        }
    }
}
