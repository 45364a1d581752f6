using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Directories;
namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// The log directories of this node, and which of them a replica belongs to. Owned by the loop of <see cref="LocalReplicas"/>, which alone
/// asks for a place; any thread may look directories up.
/// </summary>
/// <param name="all">Those that could be opened, in the order of <c>log.dirs</c>; at least one.</param>
/// <param name="offlinePaths">Those of <c>log.dirs</c> that could not be opened.</param>
/// <param name="isCordoned">True for the path of a directory that takes no new partitions now.</param>
public sealed class ReplicaDirectories(
    IReadOnlyList<ReplicaDirectory> all, IEnumerable<string> offlinePaths, Func<string, bool> isCordoned)
{
    /// <summary>All that could be opened, in the order of <c>log.dirs</c>.</summary>
    public IReadOnlyList<ReplicaDirectory> All => all;

    /// <summary>True if every directory of <c>log.dirs</c> can be read, so that a replica that was not found is in none of them.</summary>
    public bool AreAllOnline => !offlinePaths.Any() && all.All(d => d.IsOnline);

    /// <summary>True when the directory takes no new partitions now.</summary>
    public bool IsCordoned(ReplicaDirectory directory) => isCordoned(directory.Files.Path);

    /// <summary>By the id that the metadata has; null for an unknown one.</summary>
    public ReplicaDirectory? Find(Uuid id) => all.FirstOrDefault(d => d.Id == id);

    /// <summary>By its path, however it is written; null for an unknown one.</summary>
    public ReplicaDirectory? Find(string path) => all.FirstOrDefault(d => d.Files.Path == DirectoryPath.Of(path));

    /// <summary>True for the path of a directory of this broker that could not be opened.</summary>
    public bool IsOffline(string path) => offlinePaths.Contains(DirectoryPath.Of(path));

    /// <summary>Where a replica lies.</summary>
    public ReplicaDirectory Of(Replica replica) => all.First(d => d.Health == replica.Shard.Health);

    /// <summary>
    /// Where a replica is to be made that the metadata assigns to a directory. Null where it must not be made: its directory is offline, or
    /// not there at all, and making it anew elsewhere would lose what it holds.
    /// </summary>
    /// <param name="assigned">The directory.</param>
    /// <param name="canBeCopied">True where other brokers have all that this replica had: it may be made anew for a disk that was replaced.</param>
    internal ReplicaDirectory? PlaceFor(Uuid assigned, bool canBeCopied)
    {
        if (Find(assigned) is { } named)
        {
            return named.IsOnline ? named : null;
        }

        // One that was lost and is nowhere now has been moved away, unless it lies in a directory that cannot be looked into.
        var isNowhere = (canBeCopied || assigned == DirectoryIds.Lost) && AreAllOnline;
        return isNowhere || assigned == DirectoryIds.Unassigned || assigned == DirectoryIds.Migrating ? Emptiest() : null;
    }

    private ReplicaDirectory? Emptiest()
    {
        var online = all.Where(d => d.IsOnline).ToList();
        var open = online.FindAll(d => !IsCordoned(d));
        var candidates = open.Count > 0 ? open : online;
        return candidates.Where(d => d.Health.Room.IsThere).MinBy(d => d.PartitionCount) ?? candidates.MinBy(d => d.PartitionCount);
    }
}
