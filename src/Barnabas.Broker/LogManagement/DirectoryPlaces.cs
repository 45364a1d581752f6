using Barnabas.Base.Seams;
using Barnabas.Broker.Config;

namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Rejects data directories that are identical or nested, because a data directory may contain only its own partitions. Stateless and
/// read-only.
/// </summary>
internal static class DirectoryPlaces
{
    /// <summary>Compares all paths with each other, resolving symbolic links and mounts.</summary>
    /// <exception cref="StartupException">Two directories overlap.</exception>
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
                        ? $"{paths[i]} and {paths[other]} are the same directory; use the same path for it in log.dirs and metadata.log.dir"
                        : $"{paths[i]} is inside {paths[other]}, but a data directory may contain only partitions; "
                            + "use directories that are not nested in log.dirs and metadata.log.dir");
                }
            }
        }
    }
}
