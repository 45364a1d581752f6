using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;

namespace Barnabas.Cluster.Controller;

/// <summary>
/// Writes what the metadata of a new cluster begins with. Run before <c>meta.properties</c> is written, which is what says that a directory
/// is formatted: a crash in between leaves a directory that is formatted again. Stateless; blocks.
/// </summary>
public static class QuorumFormat
{
    private const string BootstrapName = "bootstrap.checkpoint";

    /// <summary>Makes this node the only voter of a new quorum with its metadata in <paramref name="logDirectory"/>.</summary>
    public static void Run(IDisk disk, string logDirectory, Voter self, long nowMs, IEnumerable<MetadataRecord>? users = null) =>
        Run(disk, logDirectory, new VoterSet([self]), nowMs, users);

    /// <summary>Writes the metadata of a new quorum of these voters, which is the same on each of them.</summary>
    /// <param name="disk">Where the directory is.</param>
    /// <param name="logDirectory">Gets the metadata.</param>
    /// <param name="voters">All controllers.</param>
    /// <param name="nowMs">Wall-clock milliseconds.</param>
    /// <param name="users">The passwords that the cluster begins with; null for none.</param>
    public static void Run(IDisk disk, string logDirectory, VoterSet voters, long nowMs, IEnumerable<MetadataRecord>? users = null)
    {
        var metadata = Path.Join(logDirectory, MetadataLog.DirectoryName);
        FaultPoint.Here("format.begin");
        disk.CreateDirectory(metadata);
        SnapshotWriter.Write(disk, metadata, SnapshotId.Bootstrap, new SnapshotHead(nowMs, 1, voters), []);
        FaultPoint.Here("format.before-bootstrap");

        // Its sync of the directory is also for the metadata's place in it.
        WriteBootstrap(disk, logDirectory, nowMs, users);
    }

    /// <summary>
    /// True for what a crash in <see cref="Run"/> leaves in a directory that has no <c>meta.properties</c>: it may be formatted again, as
    /// nobody has written a record of metadata yet.
    /// </summary>
    public static bool IsUnfinished(IDisk disk, string logDirectory, DiskEntry entry) => entry switch
    {
        { IsDirectory: false } => entry.Name is BootstrapName or BootstrapName + SnapshotWriter.PartSuffix,
        { Name: MetadataLog.DirectoryName } => disk.List(Path.Join(logDirectory, entry.Name))
            .All(file => file.Name.StartsWith(SnapshotId.Bootstrap.FileName, StringComparison.Ordinal)),
        _ => false,
    };

    /// <summary>Writes the feature levels, and the users, that the first controller begins with; every log directory of a node gets this file.</summary>
    public static void WriteBootstrap(IDisk disk, string logDirectory, long nowMs, IEnumerable<MetadataRecord>? users = null)
    {
        var head = new SnapshotHead(nowMs, 0, VoterSet.Empty);
        SnapshotWriter.WriteFile(disk, logDirectory, BootstrapName, SnapshotId.Bootstrap, head, [.. Activation.NewCluster, .. users ?? []]);
    }
}
