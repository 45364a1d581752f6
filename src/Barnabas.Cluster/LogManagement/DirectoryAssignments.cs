using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
namespace Barnabas.Cluster.LogManagement;

/// <summary>Where a replica of this node lies.</summary>
public readonly record struct ReplicaAssignment(Uuid TopicId, int Partition, Uuid DirectoryId);

/// <summary>
/// Replicas that lie where the metadata does not have them, until the controller is told. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class DirectoryAssignments(LocalReplicasSetup setup, Func<MetadataImage> image)
{
    private readonly List<ReplicaAssignment> _notes = [];

    /// <summary>Notes where a replica lies, if the metadata has another place.</summary>
    public void Note(Replica replica, ReplicaDirectory directory, Uuid assigned)
    {
        if (directory.Id != assigned && image().Features.MetadataVersion.HasDirectories)
        {
            _notes.Add(new ReplicaAssignment(replica.TopicId, replica.Partition.Partition, directory.Id));
        }
    }

    /// <summary>Notes that a replica cannot be used, so that it gets no leader: clients and operators see it offline.</summary>
    /// <param name="topicId">The topic.</param>
    /// <param name="partition">The partition's index.</param>
    /// <param name="assigned">The directory that the metadata has.</param>
    /// <param name="marker">One of <see cref="DirectoryIds"/>, which says why.</param>
    public void NoteOffline(Uuid topicId, int partition, Uuid assigned, Uuid marker)
    {
        if (assigned != marker && image().Features.MetadataVersion.HasDirectories)
        {
            _notes.Add(new ReplicaAssignment(topicId, partition, marker));
        }
    }

    /// <summary>Tells all that was noted, together.</summary>
    public void Tell()
    {
        if (_notes.Count > 0)
        {
            setup.Assign([.. _notes]);
            _notes.Clear();
        }
    }
}
