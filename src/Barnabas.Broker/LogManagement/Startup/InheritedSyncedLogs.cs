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
/// reads the directories; afterwards, any thread may call <see cref="Contains"/> and <see cref="Withdraw"/>.
/// </summary>
/// <param name="nodeId">This broker's ID.</param>
/// <param name="incarnationId">The incarnation of this process.</param>
/// <param name="previousIncarnationId">The incarnation of the broker's previous registration, or null if it had none.</param>
internal sealed class InheritedSyncedLogs(int nodeId, Uuid incarnationId, Uuid? previousIncarnationId)
{
    private readonly Dictionary<LogDirectory, HashSet<(Uuid TopicId, int Partition)>> _listed = [];
    private readonly Dictionary<LogDirectory, CarriedLogs> _carried = [];

    /// <summary>
    /// Reads a directory's list after the replay of its journal, and returns the part that is already valid for this incarnation. Blocks.
    /// <paramref name="deleted"/> runs whenever a withdrawal has deleted the list.
    /// </summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public CarriedLogs Read(LogDirectory directory, Action deleted)
    {
        HashSet<(Uuid TopicId, int Partition)> carried = [];
        try
        {
            carried = directory.SyncedLogs.Read(incarnationId);
            _listed[directory] = previousIncarnationId is { } id ? directory.SyncedLogs.Read(id) : [];
        }
        catch (IOException e) when (!DirectoryHealth.IsDiskFailure(e))
        {
            // An unreadable list proves nothing, and must not outlast a repair of its logs.
            directory.SyncedLogs.Delete();
        }

        return _carried[directory] = new CarriedLogs(directory.SyncedLogs, carried, deleted);
    }

    /// <summary>Removes a log that may have lost records from its directory's list. Blocks.</summary>
    /// <exception cref="IOException">The list could not be changed.</exception>
    public void Withdraw(LogDirectory directory, PartitionDirectory found)
    {
        if (found.TopicId is { } topicId)
        {
            _carried[directory].Withdraw(topicId, found.Partition.Partition);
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
