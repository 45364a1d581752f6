using System.Globalization;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LocalCluster;

/// <summary>
/// The node subdirectories in the data directory of a local cluster. All are created before the first start, so that their number records
/// the cluster's size. Stateless; blocks on the disk.
/// </summary>
internal static class LocalClusterDirectories
{
    private const string Prefix = "node-";

    /// <summary>Returns the data directory of a node.</summary>
    public static string GetNodeDirectory(string directory, int node) => Path.Join(directory, $"{Prefix}{node}");

    /// <summary>Returns the number of node subdirectories; 0 for a missing directory or the directory of a single node.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public static int Count(IDisk disk, string directory) =>
        !disk.DirectoryExists(directory) || disk.FileExists(Path.Join(directory, MetaProperties.FileName))
            ? 0
            : FindNodeIds(disk, directory).Count;

    /// <summary>Creates the subdirectories of a new cluster. Returns the ID of an existing cluster, or null.</summary>
    /// <exception cref="StartupException">The directory holds a different cluster layout.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public static string? Prepare(IDisk disk, string directory, int count)
    {
        if (disk.FileExists(Path.Join(directory, MetaProperties.FileName)))
        {
            throw new StartupException(
                $"{directory} holds the data of a single node: start it without --nodes, or give the {count} nodes "
                    + "another directory with --data"
            );
        }

        if (disk.FileExists(directory))
        {
            throw new StartupException($"{directory} is a file; choose a directory with --data");
        }

        var found = disk.DirectoryExists(directory) ? FindNodeIds(disk, directory) : [];
        if (found.Count == 0)
        {
            for (var node = 1; node <= count; node++)
            {
                disk.CreateDirectory(GetNodeDirectory(directory, node));
            }

            return null;
        }

        Validate(directory, found, count);
        return found
            .Select(node => MetaProperties.Read(disk, GetNodeDirectory(directory, node))?.ClusterId)
            .FirstOrDefault(id => id is not null);
    }

    private static void Validate(string directory, List<int> found, int count)
    {
        var isComplete = found[^1] == found.Count && LocalClusterPlan.IsSupportedCount(found.Count);
        if (found[^1] > count || (isComplete && found.Count != count))
        {
            throw new StartupException(
                $"{directory} holds the data of {found[^1]} nodes, not of {count}: start it with --nodes {found[^1]}, or "
                    + "choose another directory with --data"
            );
        }

        foreach (var node in Enumerable.Range(1, count).Except(found))
        {
            throw new StartupException(
                $"the node directory {GetNodeDirectory(directory, node)} is missing: restore it, or create it as an empty "
                    + "directory, so that the node replicates its data from the other nodes"
            );
        }
    }

    private static List<int> FindNodeIds(IDisk disk, string directory) =>
        [.. disk.List(directory).Where(entry => entry.IsDirectory).Select(ParseNodeId).Where(number => number > 0).Order()];

    private static int ParseNodeId(DiskEntry entry) =>
        entry.Name.StartsWith(Prefix, StringComparison.Ordinal)
        && int.TryParse(entry.Name.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : 0;
}
