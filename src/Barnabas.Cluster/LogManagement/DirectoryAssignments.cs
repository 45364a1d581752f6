using Barnabas.Base;
using Barnabas.Cluster.LogManagement.Decisions;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.LogManagement;

/// <summary>The log directory of a local replica.</summary>
public readonly record struct ReplicaAssignment(Uuid TopicId, int Partition, Uuid DirectoryId)
{
    /// <summary>Returns the reserved directory ID that reports a replica as offline, or null for any other report.</summary>
    public static Uuid? FindMarker(ReplicaReport report) =>
        report switch
        {
            ReplicaReport.Lost => DirectoryIds.Lost,
            ReplicaReport.Outdated => DirectoryIds.Outdated,
            ReplicaReport.Missing => DirectoryIds.Missing,
            _ => null,
        };
}

/// <summary>
/// Collects replicas whose directory differs from the metadata, until they are reported to the controller. Owned by the loop of
/// <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class DirectoryAssignments(LocalReplicasDependencies dependencies, Func<MetadataImage> image)
{
    private readonly List<ReplicaAssignment> _pending = [];

    /// <summary>Queues the replica's directory if it differs from the directory in the metadata.</summary>
    public void Add(Replica replica, ReplicaDirectory directory, Uuid assigned)
    {
        if (directory.Id != assigned && image().Features.MetadataVersion.HasDirectories)
        {
            _pending.Add(new ReplicaAssignment(replica.TopicId, replica.Partition.Partition, directory.Id));
        }
    }

    /// <summary>Reports a replica as offline, so that it is not elected and operators can see it.</summary>
    /// <param name="topicId">The topic ID.</param>
    /// <param name="partition">The partition index.</param>
    /// <param name="assigned">The directory in the metadata.</param>
    /// <param name="marker">The <see cref="DirectoryIds"/> value that gives the reason.</param>
    public void AddOffline(Uuid topicId, int partition, Uuid assigned, Uuid marker)
    {
        if (assigned != marker && image().Features.MetadataVersion.HasDirectories)
        {
            _pending.Add(new ReplicaAssignment(topicId, partition, marker));
        }
    }

    /// <summary>Sends all queued assignments in one batch.</summary>
    public void Flush()
    {
        if (_pending.Count > 0)
        {
            dependencies.Assign([.. _pending.Distinct()]);
            _pending.Clear();
        }
    }
}
