using Barnabas.Base.Seams;
using Barnabas.Broker.Config;

namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Refuses data directories that lie in each other, or are one: a directory holds nothing but its partitions, and belongs to one name.
/// Stateless; only looks.
/// </summary>
internal static class DirectoryPlaces
{
    /// <summary>Looks at each with each, through links and mounts.</summary>
    /// <exception cref="StartupException">Two of them meet; names both.</exception>
    public static void Check(IDisk disk, IReadOnlyList<string> paths)
    {
        var places = paths.Select(disk.IdentityOf).ToArray();
        for (var i = 0; i < paths.Count; i++)
        {
            var above = disk.RealPath(paths[i]);
            for (var isItself = true; !string.IsNullOrEmpty(above); above = Path.GetDirectoryName(above), isItself = false)
            {
                var place = disk.IdentityOf(above);
                var other = Array.FindIndex(places, p => p == place);
                other = other == i ? Array.FindIndex(places, i + 1, p => p == place) : other;
                if (other >= 0)
                {
                    throw new StartupException(isItself
                        ? $"{paths[i]} and {paths[other]} are the same directory; write it one way in log.dirs and metadata.log.dir"
                        : $"{paths[i]} lies inside {paths[other]}, and a data directory holds nothing but its partitions; "
                            + "give directories beside each other in log.dirs and metadata.log.dir");
                }
            }
        }
    }
}
