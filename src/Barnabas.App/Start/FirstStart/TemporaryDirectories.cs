using Barnabas.Broker.Config.Loading;
using Barnabas.Operations.Diagnosis;

namespace Barnabas.App.Start.FirstStart;

/// <summary>Finds data directories that the operating system or a container runtime deletes. Stateless.</summary>
internal static class TemporaryDirectories
{
    /// <summary>The variable that the systemd unit sets.</summary>
    private const string UnitVariable = "BARNABAS_PRIVATE_TMP";

    private const int MaxLinks = 8;

    /// <summary>The directories whose contents <c>PrivateTmp</c> and <c>RemoveIPC</c> delete.</summary>
    private static readonly string[] Erased = ["/tmp", "/var/tmp", "/dev/shm"];

    /// <summary>Describes the directories that systemd deletes when the service stops.</summary>
    public static IEnumerable<string> ListErased(ConfigInputs inputs, string[] directories)
    {
        var isPrivate =
            inputs.FindVariable(UnitVariable) == "1"
            || (
                inputs.FindVariable(ServiceManager.Variable) is not null
                && Mount.Find("/tmp")?.Source.Contains("/systemd-private-", StringComparison.Ordinal) == true
            );
        return from path in directories
            where isPrivate && IsErased(path)
            select $"systemd deletes the data directory {path} whenever the service stops; use a directory in /var/lib/barnabas";
    }

    /// <summary>Warns about the directories of Kafka's sample files, unless a volume is mounted there.</summary>
    public static void WarnAboutDefaults(string[] directories, Action<string> warn)
    {
        foreach (var path in directories.Where(path => SampleDirectories.Contains(path) && Mount.Find(path)?.Target != path))
        {
            warn($"the data directory {path} {SampleDirectories.Warning}");
        }
    }

    /// <summary>Describes a directory whose anonymous volume hides a volume that is mounted above it, or returns null.</summary>
    public static string? FindHiddenVolume(string path, Func<string, Mount?> findMount) =>
        findMount(path) is { IsAnonymousVolume: true } inner
        && Path.GetDirectoryName(inner.Target) is { } parent
        && findMount(parent) is { IsAnonymousVolume: false, Target: not "/" } outer
            ? $"the data directory {path} is an anonymous volume, which a new container loses. The volume at {outer.Target} does not "
                + $"contain it; mount that volume at {inner.Target} instead, without its empty mount point, and copy any data into it"
            : null;

    private static bool IsErased(string path) =>
        Array.Exists(Erased, root => Mount.IsWithin(path, root) || Mount.IsWithin(ResolveLinks(path, MaxLinks), root));

    private static string ResolveLinks(string path, int remaining)
    {
        if (remaining == 0 || Path.GetDirectoryName(path) is not { } parent)
        {
            return path;
        }

        parent = ResolveLinks(parent, remaining);
        return new DirectoryInfo(path).LinkTarget is { } target
            ? ResolveLinks(Path.TrimEndingDirectorySeparator(Path.GetFullPath(target, parent)), remaining - 1)
            : Path.Join(parent, Path.GetFileName(path));
    }
}
