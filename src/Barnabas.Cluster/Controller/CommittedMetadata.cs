using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Raft.Replay;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Controller;

/// <summary>
/// Protects a node's committed metadata from a leader with a different history. Raft assumes that such a leader cannot exist, but a
/// controller that was wiped or restored from an old backup can become such a leader. Owned by the metadata loop.
/// </summary>
public sealed class CommittedMetadata
{
    private readonly MetadataNodeDependencies _dependencies;
    private readonly MetadataReplica _replica;
    private readonly RaftNode _raft;
    private readonly long _offsetAtStart;

    internal CommittedMetadata(MetadataNodeDependencies dependencies, MetadataReplica replica, RaftNode raft)
    {
        _dependencies = dependencies;
        _replica = replica;
        _raft = raft;
        File = new CommittedOffsetFile(dependencies.Disk, dependencies.MetadataDirectory);
        _offsetAtStart = File.Load(replica.Log);
        Conflict = new ConflictFile(dependencies.Disk, dependencies.MetadataDirectory);

        // Kafka and older Barnabas versions do not write the committed-offset file, so also infer the offset from the brokers: a broker is
        // unfenced, or stops cleanly, only after its registration is committed.
        foreach (var broker in replica.Images.Latest.Brokers.Values)
        {
            if (broker.Epoch < replica.Log.EndOffset && (!broker.IsFenced || HasStoppedCleanly(broker)))
            {
                _offsetAtStart = Math.Max(_offsetAtStart, broker.Epoch + 1);
            }
        }
    }

    /// <summary>Persists <see cref="Offset"/> across restarts.</summary>
    public CommittedOffsetFile File { get; }

    /// <summary>Persists the rejection of a leader across restarts.</summary>
    public ConflictFile Conflict { get; }

    /// <summary>All records below this offset are known to be committed.</summary>
    public long Offset => Math.Max(_offsetAtStart, _raft.HighWatermark);

    /// <summary>
    /// Compares the leader's batch with the local batch at the same offset. Returns a description of the conflict if they prove different
    /// histories; otherwise null. Within one history, an offset and an epoch identify a batch. A newer epoch on the leader is an ordinary
    /// divergence, which the next fetch reports.
    /// </summary>
    public static string? CompareBatches(in RecordBatchHeader local, in RecordBatchHeader leaderBatch) =>
        leaderBatch.PartitionLeaderEpoch > local.PartitionLeaderEpoch
        || (leaderBatch.PartitionLeaderEpoch, leaderBatch.BaseOffset, leaderBatch.Crc)
            == (local.PartitionLeaderEpoch, local.BaseOffset, local.Crc)
            ? null
            : $"the leader has different records at offset {local.LastOffset} of epoch {local.PartitionLeaderEpoch}";

    /// <summary>
    /// Returns the reason that the log must not be truncated to <paramref name="offset"/>, or null if the truncation is safe.
    /// </summary>
    public string? CheckTruncation(long offset)
    {
        if (offset < Offset)
        {
            return $"the metadata is committed up to offset {Offset}, but the leader has different records from offset {offset} on";
        }

        // A broker creates a partition only from a committed record, so a partition directory proves that the record was committed, even if
        // the committed-offset file is behind.
        var remaining = _replica.GetImageBefore(offset);
        var latest = _replica.Images.Latest;
        foreach (var stored in _dependencies.DataDirectories.SelectMany(directory => directory.Partitions))
        {
            if (
                stored.TopicId is { } id
                && latest.Topics.Find(id)?.Find(stored.Partition.Partition) is not null
                && remaining.Topics.Find(id)?.Find(stored.Partition.Partition) is null
            )
            {
                return $"the leader has different records from offset {offset} on, and lacks the creation of {stored.Partition}";
            }
        }

        return null;
    }

    /// <summary>
    /// Returns the reason that the leader's snapshot must not be downloaded, or null. The snapshot of a forked history can pass every
    /// validation, so a node that knows of a fork accepts none.
    /// </summary>
    public string? CheckSnapshot(SnapshotId id) =>
        id.EndOffset <= Offset
            ? $"the metadata is committed up to offset {Offset}, "
                + $"but the leader would replace it with a snapshot up to offset {id.EndOffset}"
        : Conflict.Exists
            ? $"{Conflict.FilePath} records an earlier conflict, and the leader offers only a snapshot, which cannot refute it"
        : null;

    /// <summary>
    /// Creates the function that validates a downloaded snapshot against the local metadata, and that any thread may call. Returns null if
    /// this node has no metadata to lose.
    /// </summary>
    public Func<MetadataImage, string?>? CreateSnapshotValidator()
    {
        var committed = _replica.GetImageBefore(Offset);
        var latest = _replica.Images.Latest;
        var nodeId = _dependencies.Raft.Self.Key.Id;
        return latest.EndOffset == 0 ? null : snapshot => MetadataLineage.FindConflict(committed, latest, snapshot, nodeId);
    }

    private bool HasStoppedCleanly(BrokerImage broker)
    {
        foreach (var directory in _dependencies.DataDirectories)
        {
            if (directory.Meta.NodeId == broker.Id && directory.PreviousBrokerEpoch == broker.Epoch)
            {
                return true;
            }
        }

        return false;
    }
}
