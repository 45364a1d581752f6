using Barnabas.Log.Directories;

namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Selects the data directory of a container whose volume is mounted where another Kafka image keeps its data. This image's own directory
/// is then an anonymous volume, which a new container does not get back. Stateless.
/// </summary>
internal static class ContainerVolumes
{
    private const string OwnDirectory = "data",
        Key = "log.dirs";

    /// <summary>The data directories of other images, each with the highest directory at which users mount its volume.</summary>
    private static readonly (string Volume, string Data)[] Conventions =
    [
        ("/bitnami", "/bitnami/kafka/data"),
        ("/kafka", "/kafka/data"),
        ("/tmp/kafka-logs", "/tmp/kafka-logs"),
        ("/tmp/kraft-combined-logs", "/tmp/kraft-combined-logs"),
        ("/var/lib/kraft-combined-logs", "/var/lib/kraft-combined-logs"),
    ];

    /// <summary>Sets <c>log.dirs</c>, if the process runs in the image and no source names a directory.</summary>
    /// <exception cref="StartupException">Several directories qualify.</exception>
    public static void Apply(ConfigInputs inputs, Dictionary<string, ConfigSetting> settings, List<string> warnings)
    {
        if (inputs.FindVariable(ContainerProfile.HostVariable) is null || settings.ContainsKey(Key) || settings.ContainsKey("log.dir"))
        {
            return;
        }

        if (Select(OwnDirectory, Conventions, Mount.Find, warnings) is { } directory)
        {
            settings[Key] = new ConfigSetting(Key, directory, "the volumes of the container");
            if (!IsFormatted(directory))
            {
                warnings.Add(
                    $"the data directory is {directory}, because a volume is mounted for it. It must be writable by the container's "
                        + "user; to select another directory, set KAFKA_LOG_DIRS"
                );
            }
        }
    }

    /// <summary>Returns the directory that replaces the image's own, or null.</summary>
    /// <exception cref="StartupException">Several directories qualify.</exception>
    internal static string? Select(
        string own,
        (string Volume, string Data)[] conventions,
        Func<string, Mount?> findMount,
        List<string> warnings
    )
    {
        var found = conventions.SelectMany(each => FindData(each.Volume).Concat(FindData(each.Data))).Distinct().ToList();
        if (found.Count == 0)
        {
            found.AddRange(
                from each in conventions
                where findMount(each.Data) is { IsWritable: true } mount && Mount.IsWithin(mount.Target, each.Volume)
                select each.Data
            );
        }

        if (found is not [var first, ..])
        {
            return null;
        }

        own = Path.GetFullPath(own);
        if (FindData(own).Any())
        {
            warnings.Add(
                $"{first} is not used, because {own} has data. Unless that is a named volume, a new container loses the data; "
                    + (
                        IsFormatted(first)
                            ? "both directories have data, so select one with KAFKA_LOG_DIRS, and do not merge them"
                            : $"stop this one, and move its files to {first}"
                    )
            );
            return null;
        }

        // The other mount may then hold scripts or certificates, and several nodes may share it.
        if (!IsFormatted(first) && findMount(own) is { IsAnonymousVolume: false, IsInMemory: false } chosen && chosen.Target == own)
        {
            return null;
        }

        foreach (var data in found.FindAll(each => !IsFormatted(each) && HasOtherContents(findMount(each)!.Target, each)))
        {
            warnings.Add($"{data} is not used, because its mount has other contents; to keep the data there, set KAFKA_LOG_DIRS");
            found.Remove(data);
        }

        return found.Count <= 1
            ? found.FirstOrDefault()
            : throw new StartupException($"each of {string.Join(", ", found)} could be the data directory; set KAFKA_LOG_DIRS");
    }

    // A folder of scripts or certificates is not a volume for data.
    private static bool HasOtherContents(string volume, string data) =>
        volume != data
        && Directory.Exists(volume)
        && Directory
            .EnumerateFileSystemEntries(volume, "*", new EnumerationOptions())
            .Any(entry => !Mount.IsWithin(data, entry) && Path.GetFileName(entry) is not ("config" or "logs" or "lost+found"));

    // Some images add a subdirectory with the host name or the node ID.
    private static IEnumerable<string> FindData(string directory) =>
        IsFormatted(directory) ? [directory]
        : Directory.Exists(directory) ? Directory.EnumerateDirectories(directory, "*", new EnumerationOptions()).Where(IsFormatted)
        : [];

    private static bool IsFormatted(string directory) => File.Exists(Path.Join(directory, MetaProperties.FileName));
}
