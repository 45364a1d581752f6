using System.Globalization;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LocalCluster;

/// <summary>
/// The folders of nodes that are started together, in one directory. All of them are made before the first start, so that it can be seen later
/// how many nodes the cluster has. Stateless; blocks.
/// </summary>
internal static class FleetFolders
{
    private const string Prefix = "node-";

    /// <summary>Where a node has its data.</summary>
    public static string Of(string directory, int node) => Path.Join(directory, $"{Prefix}{node}");

    /// <summary>How many nodes have their folders in a directory that is no single node's; 0 for none.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public static int Count(IDisk disk, string directory) =>
        !disk.DirectoryExists(directory) || disk.FileExists(Path.Join(directory, MetaProperties.FileName)) ? 0 : Find(disk, directory).Count;

    /// <summary>Makes the folders of a new cluster; the id of the cluster that is there already, or null.</summary>
    /// <exception cref="StartupException">The directory holds something else.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public static string? Prepare(IDisk disk, string directory, int count)
    {
        if (disk.FileExists(Path.Join(directory, MetaProperties.FileName)))
        {
            throw new StartupException($"{directory} holds the data of a single node: start it without --nodes, or give the {count} nodes "
                + "another directory with --data");
        }

        if (disk.FileExists(directory))
        {
            throw new StartupException($"{directory} is a file; give a directory with --data");
        }

        var found = disk.DirectoryExists(directory) ? Find(disk, directory) : [];
        if (found.Count == 0)
        {
            for (var node = 1; node <= count; node++)
            {
                disk.CreateDirectory(Of(directory, node));
            }

            return null;
        }

        Check(directory, found, count);
        return found.Select(node => MetaProperties.Read(disk, Of(directory, node))?.ClusterId).FirstOrDefault(id => id is not null);
    }

    private static void Check(string directory, List<int> found, int count)
    {
        var isWhole = found[^1] == found.Count && FleetPlan.IsCount(found.Count);
        if (found[^1] > count || (isWhole && found.Count != count))
        {
            throw new StartupException($"{directory} holds the data of {found[^1]} nodes, not of {count}: start it with --nodes {found[^1]}, or "
                + "give another directory with --data");
        }

        foreach (var node in Enumerable.Range(1, count).Except(found))
        {
            throw new StartupException($"{Of(directory, node)} is missing beside the other nodes' folders: put it back, or make it an empty "
                + "folder, into which the others copy what it had");
        }
    }

    private static List<int> Find(IDisk disk, string directory) =>
        [.. disk.List(directory).Where(entry => entry.IsDirectory).Select(NumberOf).Where(number => number > 0).Order()];

    private static int NumberOf(DiskEntry entry) => entry.Name.StartsWith(Prefix, StringComparison.Ordinal)
        && int.TryParse(entry.Name.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;
}
