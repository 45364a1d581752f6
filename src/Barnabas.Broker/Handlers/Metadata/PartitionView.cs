using Barnabas.Cluster.Metadata;

namespace Barnabas.Broker.Handlers.Metadata;

/// <summary>Partition details that several responses share. Stateless.</summary>
internal static class PartitionView
{
    /// <summary>Returns the replicas whose broker is fenced or unregistered, or whose log directory is offline.</summary>
    public static List<int> GetOfflineReplicas(MetadataImage image, PartitionImage partition)
    {
        var offline = new List<int>();
        foreach (var id in partition.Replicas)
        {
            if (image.Brokers.Find(id) is not { IsFenced: false } broker || !broker.IsDirectoryOnline(partition.GetDirectory(id)))
            {
                offline.Add(id);
            }
        }

        return offline;
    }
}
