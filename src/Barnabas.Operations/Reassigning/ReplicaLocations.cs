using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Operations.Reassigning;

/// <summary>The replicas in some log directories, by partition. Immutable.</summary>
internal sealed class ReplicaLocations(IEnumerable<LogDirInfo> logDirs)
{
    private readonly ILookup<TopicPartition, (LogDirInfo Dir, ReplicaInfo Replica)> _replicas = logDirs
        .SelectMany(dir => dir.Replicas, (dir, replica) => (dir, replica))
        .ToLookup(each => each.replica.Partition);

    /// <summary>Returns the size of a partition's largest replica.</summary>
    public long GetSizeBytes(TopicPartition partition) => _replicas[partition].Max(each => (long?)each.Replica.SizeBytes) ?? 0;

    /// <summary>Returns the directory of a replica, or of its future replica; null if the broker has none.</summary>
    public string? FindPath(TopicPartition partition, int broker, bool isFuture = false) =>
        _replicas[partition].FirstOrDefault(each => each.Dir.Broker == broker && each.Replica.IsFuture == isFuture).Dir?.Path;

    /// <summary>Returns how many of a move's <see cref="PartitionMove.BytesToCopy"/> have arrived.</summary>
    public long GetCopiedBytes(PartitionMove move) =>
        _replicas[move.Partition]
            .Where(each =>
                move.LogDirs.TryGetValue(each.Dir.Broker, out var path) ? each.Dir.Path == path : move.Adding.Contains(each.Dir.Broker)
            )
            .Sum(each => Math.Min(each.Replica.SizeBytes, move.SizeBytes));
}
