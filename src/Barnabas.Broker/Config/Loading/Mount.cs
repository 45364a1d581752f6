namespace Barnabas.Broker.Config.Loading;

/// <summary>A mount in the namespace of this process. Immutable.</summary>
/// <param name="Source">The mounted directory, relative to the root of its file system.</param>
/// <param name="Target">The mount point.</param>
/// <param name="IsWritable">False for a read-only mount.</param>
internal sealed record Mount(string Source, string Target, bool IsWritable)
{
    private const string Table = "/proc/self/mountinfo";
    private const int AnonymousIdLength = 64;

    /// <summary>Whether this is a volume that a container runtime has created under a random name.</summary>
    public bool IsAnonymousVolume =>
        Source.Split('/') is [.., { Length: AnonymousIdLength }] or [.., { Length: AnonymousIdLength }, "_data"];

    /// <summary>Whether this is a tmpfs, which some container runtimes mount in place of an anonymous volume.</summary>
    public bool IsInMemory { get; init; }

    /// <summary>Returns the mount that contains a full path, or null if the system does not report it.</summary>
    public static Mount? Find(string path) => Find(path, File.Exists(Table) ? File.ReadAllLines(Table) : []);

    /// <summary>Like <see cref="Find(string)"/>, with the lines of a mount table.</summary>
    public static Mount? Find(string path, string[] table) =>
        table
            .Select(line => line.Split(' '))
            .Where(fields => fields.Length > 5 && IsWithin(path, fields[4]))
            .Select(fields => new Mount(fields[3], fields[4], fields[5].StartsWith("rw", StringComparison.Ordinal))
            {
                IsInMemory = fields is [.., "-", "tmpfs", _, _],
            })
            .OrderBy(mount => mount.Target.Length)
            .LastOrDefault();

    /// <summary>Returns whether a full path is a directory, or is below it.</summary>
    public static bool IsWithin(string path, string directory) =>
        $"{path}/".StartsWith($"{directory.TrimEnd('/')}/", StringComparison.Ordinal);
}
