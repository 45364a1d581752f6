using Barnabas.Base.Seams;
using Barnabas.Broker.Config;

namespace Barnabas.Broker.Tiering.Stores;

/// <summary>The keys of the objects that belong to a cluster instead of a segment. Immutable.</summary>
internal sealed class StoreKeys(BrokerConfig config)
{
    public string Prefix { get; } = config.Text(TierSettings.PrefixKey)!;

    /// <summary>The folder in which an empty object, named after a cluster, claims the prefix.</summary>
    public string Owners => $"{Prefix}barnabas/clusters/";

    /// <summary>The folder in which each broker proves its access.</summary>
    public string Brokers => $"{Prefix}barnabas/brokers/";

    /// <summary>The folder with a subfolder for the backups of each cluster that has owned the prefix.</summary>
    public string Backups => $"{Prefix}barnabas/backups/";

    /// <summary>The folder with a subfolder for the ownership tokens of each cluster ID.</summary>
    public string Tokens => $"{Prefix}barnabas/tokens/";

    /// <summary>The folder with a subfolder for the earlier backups of each cluster ID.</summary>
    public string Generations => $"{Prefix}barnabas/generations/";

    /// <summary>The folder with the time of each deletion of a topic whose objects are still kept.</summary>
    public string Deletions => $"{Prefix}barnabas/deletions/";

    /// <summary>The folder for the temporary objects of <c>barnabas tier check</c>.</summary>
    public string Checks => $"{Prefix}barnabas/checks/";

    /// <summary>Returns the IDs of the clusters that claim the prefix. Blocks.</summary>
    public List<string> ListOwners(IObjectStore store) => store.ListNames(Owners);

    /// <summary>Returns the IDs in <see cref="Deletions"/>. Blocks.</summary>
    public HashSet<string> ListDeletedTopics(IObjectStore store) => [.. store.ListNames(Deletions).Select(name => name.Split('/')[0])];

    /// <summary>Throws unless a cluster is the only owner. A cluster with tiered records would lose them by changing its prefix.</summary>
    public void VerifyOwner(IObjectStore store, List<string> owners, string clusterId, bool hasRecords)
    {
        if (owners.Count == 0)
        {
            throw new TieredStorageException(
                $"{store.Location} lacks {Owners}{clusterId}, so it is not the store that this cluster has used. Check the mount or the "
                    + "rsm.config settings. If the store is new, or the remote records are lost for good, create that object to use it"
            );
        }

        if (owners.Find(owner => owner != clusterId) is { } other)
        {
            throw new TieredStorageException(
                $"{Owners}{other} in {store.Location} shows that another cluster uses it; "
                    + "check the rsm.config settings, or see 'Undo a restore' in docs/operate/restore-from-tier.md"
                    + (hasRecords ? "" : $". If this cluster has never uploaded a segment, give it a different {TierSettings.PrefixKey}")
            );
        }
    }
}
