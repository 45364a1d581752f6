using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Log;

namespace Barnabas.Cluster.Raft;

/// <summary>Thrown if the metadata log and its snapshots lack records, or have corrupt ones.</summary>
/// <param name="problem">The directory, and what is wrong with it.</param>
public sealed class DamagedMetadataException(string problem) : IOException($"{problem}; restore the directory from a backup")
{
    /// <summary>The directory, and what is wrong with it.</summary>
    public string Problem => problem;
}

/// <summary>
/// Sets the files of a damaged metadata log aside, so that the node fetches the log again. The quorum state stays, so the node never votes
/// twice in an epoch. Kafka ignores the two marker files. Stateless; blocks.
/// </summary>
/// <param name="disk">The disk.</param>
/// <param name="logDirectory">The log directory that holds <c>__cluster_metadata-0</c>.</param>
public sealed class DamagedMetadata(IDisk disk, string logDirectory)
{
    private const string Suffix = ".damaged";

    private readonly string _directory = Path.Join(logDirectory, MetadataLog.DirectoryName);

    /// <summary>The file that exists from <see cref="SetAside"/> until <see cref="OnCaughtUp"/>.</summary>
    public string CatchingUpPath => Path.Join(_directory, "catching-up");

    /// <summary>Whether the log may still lack records that this node has acknowledged.</summary>
    public bool IsCatchingUp => disk.FileExists(CatchingUpPath);

    // The files that remain after a crash could look intact without this one.
    private string SettingAsidePath => Path.Join(_directory, "setting-aside");

    /// <summary>Returns the problem of an interrupted <see cref="SetAside"/>, or null.</summary>
    public string? FindInterrupted() =>
        disk.FileExists(SettingAsidePath) ? Encoding.UTF8.GetString(SmallFile.Read(disk, SettingAsidePath)).Trim() : null;

    /// <summary>Renames the segments and snapshots to end in <c>.damaged</c>, and deletes what is derived from them.</summary>
    public void SetAside(string problem)
    {
        SmallFile.Replace(disk, SettingAsidePath, Encoding.UTF8.GetBytes($"{problem}\n"));
        foreach (var entry in disk.List(_directory))
        {
            var path = Path.Join(_directory, entry.Name);
            if (SnapshotId.TryParse(entry.Name, out var snapshot))
            {
                new SnapshotFiles(disk, _directory).Quarantine(snapshot);
            }
            else if (entry.Name.EndsWith(".log", StringComparison.Ordinal))
            {
                disk.Rename(path, path + Suffix);
            }
            else if (Path.GetExtension(entry.Name) is ".index" or ".timeindex" or ".snapshot" || entry.Name == "leader-epoch-checkpoint")
            {
                disk.Delete(path);
            }
        }

        disk.SyncDirectory(_directory);
        disk.Rename(SettingAsidePath, CatchingUpPath);
        disk.SyncDirectory(_directory);
    }

    /// <summary>Records that the log has all committed records again. If a crash undoes this, the node only catches up once more.</summary>
    public void OnCaughtUp() => disk.Delete(CatchingUpPath);
}
