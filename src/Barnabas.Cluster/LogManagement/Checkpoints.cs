using Barnabas.Cluster.Partitions;
using Barnabas.Log.Directories;
namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Writes the offset checkpoint files of a log directory. A file is written on the first request, and afterwards only if its offsets have
/// changed. Owned by the log maintenance loop, and during shutdown by the stopping thread.
/// </summary>
public sealed class Checkpoints(LogDirectory directory, Func<IReadOnlyList<Replica>> getReplicas)
{
    private List<PartitionOffset>? _recoveryPoints;
    private List<PartitionOffset>? _logStarts;
    private List<PartitionOffset>? _highWatermarks;

    // The cleaner requests a checkpoint at every startup. Avoid two fsyncs when there is nothing to write.
    private List<PartitionOffset>? _cleanerOffsets = directory.HadCleanerOffsets ? null : [];

    public void WriteRecoveryPoints() => Write(
        ref _recoveryPoints,
        [.. getReplicas().Select(r => new PartitionOffset(r.Partition, r.Log.RecoveryPoint))],
        directory.WriteRecoveryPoints);

    /// <summary>Writes the log start offsets that are not at a segment boundary.</summary>
    public void WriteLogStarts() => Write(
        ref _logStarts,
        [.. getReplicas().Where(r => r.View.LogStartOffset > r.View.FirstSegmentOffset)
            .Select(r => new PartitionOffset(r.Partition, r.View.LogStartOffset))],
        directory.WriteLogStarts);

    public void WriteHighWatermarks() => Write(
        ref _highWatermarks,
        [.. getReplicas().Select(r => new PartitionOffset(r.Partition, r.View.HighWatermark))],
        directory.WriteHighWatermarks);

    /// <summary>Writes each log's first dirty offset.</summary>
    public void WriteCleanerOffsets() => Write(
        ref _cleanerOffsets,
        [.. getReplicas().Select(r => new PartitionOffset(r.Partition, r.View.FirstDirtyOffset)).Where(o => o.Offset >= 0)],
        directory.WriteCleanerOffsets);

    private static void Write(
        ref List<PartitionOffset>? previous, List<PartitionOffset> current, Action<IReadOnlyCollection<PartitionOffset>> write)
    {
        if (previous is null || !previous.SequenceEqual(current))
        {
            write(current);
            previous = current;
        }
    }
}
