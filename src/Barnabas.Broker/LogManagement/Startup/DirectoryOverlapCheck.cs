using Barnabas.Base.Seams;
using Barnabas.Broker.Config;

namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>
/// Rejects data directories that are identical or nested, because a data directory may contain only its own partitions. Stateless and
/// read-only.
/// </summary>
internal static class DirectoryOverlapCheck
{
    /// <summary>Compares all paths with each other, resolving symbolic links and mounts.</summary>
    /// <exception cref="StartupException">Two directories overlap.</exception>
    public static void Check(IDisk disk, IReadOnlyList<string> paths)
    {
        var identities = paths.Select(disk.GetIdentity).ToArray();
        for (var i = 0; i < paths.Count; i++)
        {
            var ancestor = disk.RealPath(paths[i]);
            for (var isItself = true; !string.IsNullOrEmpty(ancestor); ancestor = Path.GetDirectoryName(ancestor), isItself = false)
            {
                var identity = disk.GetIdentity(ancestor);
                var other = Array.FindIndex(identities, p => p == identity);
                other = other == i ? Array.FindIndex(identities, i + 1, p => p == identity) : other;
                if (other >= 0)
                {
                    throw new StartupException(
                        isItself
                            ? $"{paths[i]} and {paths[other]} are the same directory; "
                                + "use the same path for it in log.dirs and metadata.log.dir"
                            : $"{paths[i]} is inside {paths[other]}, but a data directory may contain only partitions; "
                                + "use directories that are not nested in log.dirs and metadata.log.dir"
                    );
                }
            }
        }
    }
}
