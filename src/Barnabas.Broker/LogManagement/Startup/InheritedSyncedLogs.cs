using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Log.Recovery;
using Barnabas.Log.Tiering;

namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>
/// Decides which logs still have every record that their replicas confirmed before this start. Owned by the node's startup while it
/// reads the directories; afterwards, any thread may call <see cref="Contains"/>.
/// </summary>
/// <param name="nodeId">This broker's ID.</param>
/// <param name="previousIncarnationId">The incarnation of the broker's previous registration, or null if it had none.</param>
internal sealed class InheritedSyncedLogs(int nodeId, Uuid? previousIncarnationId)
{
    private readonly Dictionary<LogDirectory, HashSet<(Uuid TopicId, int Partition)>> _listed = [];

    /// <summary>Reads a directory's list, after the replay of its journal. Blocks.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public void Read(LogDirectory directory)
    {
        try
        {
            _listed[directory] = previousIncarnationId is { } id ? directory.SyncedLogs.Read(id) : [];
        }
        catch (IOException e) when (!DirectoryHealth.IsDiskFailure(e))
        {
            // An unreadable list proves nothing, and the next one replaces it.
        }
    }

    /// <summary>Returns whether a log was listed, is the copy that the metadata names, and shows no sign of a loss.</summary>
    public bool Contains(LogDirectory directory, PartitionDirectory found, PartitionImage? partition, OpenedLog opened) =>
        found.TopicId is { } topicId
        && _listed.GetValueOrDefault(directory)?.Contains((topicId, found.Partition.Partition)) == true
        && partition?.GetDirectory(nodeId) == directory.Id
        && opened.Report is { HoleOffset: null, Lost: [], CorruptRanges: [], Missing: [] }
        && !opened.Log.HasLostEnd
        && opened.Log.LogEndOffset >= (directory.HighWatermarks.FindLoaded(found.Partition) ?? 0)
        && (opened.Log.Origin == LogOrigin.Kept || WasNeverWritten(directory, opened.Log));

    // A power failure can remove the first segment while it is empty.
    private static bool WasNeverWritten(LogDirectory directory, PartitionLog log) =>
        log is { Origin: LogOrigin.Replaced, LogEndOffset: 0 } && directory.RecoveryPoints.FindLoaded(log.Partition) is null or 0;
}
