using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// The log directories of this node, and the placement of replicas in them. Owned by the loop of <see cref="LocalReplicas"/>, which alone
/// places replicas; any thread may look up directories.
/// </summary>
/// <param name="all">The opened directories, in the order of <c>log.dirs</c>. Never empty.</param>
/// <param name="offlinePaths">The paths in <c>log.dirs</c> that could not be opened.</param>
/// <param name="isCordoned">Returns whether the directory at a path is currently cordoned.</param>
public sealed class ReplicaDirectories(IReadOnlyList<ReplicaDirectory> all, IEnumerable<string> offlinePaths, Func<string, bool> isCordoned)
{
    /// <summary>The opened directories, in the order of <c>log.dirs</c>.</summary>
    public IReadOnlyList<ReplicaDirectory> All => all;

    /// <summary>Whether an entry of <c>log.dirs</c> could not be opened.</summary>
    public bool HasUnopened => offlinePaths.Any();

    /// <summary>Whether the directory currently accepts no new partitions.</summary>
    public bool IsCordoned(ReplicaDirectory directory) => isCordoned(directory.Files.Path);

    /// <summary>Returns the directory with this ID, or null.</summary>
    public ReplicaDirectory? Find(Uuid id) => all.FirstOrDefault(d => d.Id == id);

    /// <summary>Returns the directory with this path after normalization, or null.</summary>
    public ReplicaDirectory? Find(string path) => all.FirstOrDefault(d => d.Files.Path == DirectoryPath.Normalize(path));

    /// <summary>Whether the path is a configured directory that could not be opened.</summary>
    public bool IsOffline(string path) => offlinePaths.Contains(DirectoryPath.Normalize(path));

    /// <summary>Returns the directory that stores the replica.</summary>
    public ReplicaDirectory GetDirectory(Replica replica) => all.First(d => d.Health == replica.Shard.Health);

    /// <summary>Returns the directory for a replica without a usable assignment, or null if all directories are offline.</summary>
    internal ReplicaDirectory? FindLeastLoaded()
    {
        var online = all.Where(d => d.IsOnline).ToList();
        var open = online.FindAll(d => !IsCordoned(d));
        var candidates = open.Count > 0 ? open : online;
        return candidates.Where(d => d.Health.FreeSpace.IsAvailable).MinBy(d => d.PartitionCount)
            ?? candidates.MinBy(d => d.PartitionCount);
    }
}
