using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Raft.Replay;

/// <summary>
/// A node's copy of the metadata: the log, its snapshots, and their images. Images follow the log to its end, but only committed images are
/// published. Loaded by <see cref="MetadataLoader"/>, then owned by the metadata loop.
/// </summary>
public sealed class MetadataReplica
{
    /// <summary>Batches below this offset were loaded together and share one image.</summary>
    private long _sharedImageEnd;

    internal MetadataReplica(MetadataLog log, SnapshotFiles snapshots, ImageHistory images)
    {
        Log = log;
        Snapshots = snapshots;
        Images = images;
        _sharedImageEnd = log.EndOffset;
    }

    public MetadataLog Log { get; }

    public SnapshotFiles Snapshots { get; }

    public ImageHistory Images { get; }

    /// <summary>The newest snapshot on disk.</summary>
    public SnapshotId LastSnapshot { get; set; }

    /// <summary>The epoch of the last record, in the log or in the latest snapshot.</summary>
    public int LastEpoch => Math.Max(Log.LastEpoch, LastSnapshot.Epoch);

    /// <summary>Appends one batch that this node produced as leader, and applies its records without decoding them again.</summary>
    /// <exception cref="ResourceExhaustedException">The disk is full. Nothing has changed.</exception>
    public void Append(ReadOnlySpan<byte> batch, ReadOnlySpan<MetadataRecord> records, int epoch, long nowMs)
    {
        Log.Append(batch, nowMs);
        foreach (ref readonly var record in records)
        {
            Images.Apply(record);
        }

        Images.StoreImage(Log.EndOffset, epoch, nowMs);
    }

    /// <summary>Appends encoded batches: local control records, or batches fetched from the leader.</summary>
    /// <param name="batches">The batches.</param>
    /// <param name="quorum">Receives the voter changes in fetched batches. Null for local control records, which are already
    /// recorded.</param>
    /// <param name="nowMs">The current time.</param>
    /// <exception cref="MalformedException">The batches do not continue the log, or have unsupported contents.</exception>
    /// <exception cref="ResourceExhaustedException">The disk is full. Nothing has changed.</exception>
    public void Append(ReadOnlySpan<byte> batches, VoterHistory? quorum, long nowMs)
    {
        Log.Append(batches, nowMs);
        new MetadataImageReader(Images, quorum).Read(batches);
    }

    /// <summary>Commits and publishes all records below the high watermark.</summary>
    public void Commit(long highWatermark)
    {
        Log.Commit(highWatermark);
        if (highWatermark < _sharedImageEnd)
        {
            RollBack(highWatermark);
        }

        Images.Commit(highWatermark);
    }

    /// <summary>Truncates the log where it diverges from the leader's log, never below the high watermark. Blocks.</summary>
    public void TruncateTo(long offset)
    {
        Check.That(offset >= Log.HighWatermark);
        Log.TruncateTo(offset);
        RollBack(Log.EndOffset);
    }

    /// <summary>Replaces the log and images with a snapshot from the leader. Blocks.</summary>
    /// <exception cref="MalformedException">The snapshot has unsupported contents.</exception>
    public void ResetToSnapshot(SnapshotId snapshot, VoterHistory quorum, long nowMs)
    {
        Log.ResetTo(snapshot.EndOffset, nowMs);
        LastSnapshot = snapshot;
        Images.ResetForSnapshot();
        quorum.TruncateTo(0);
        new MetadataImageReader(Images, quorum).Read(Snapshots, snapshot);
        _sharedImageEnd = snapshot.EndOffset;
    }

    /// <summary>
    /// Returns the image of all records below <paramref name="offset"/>, which must not be below the high watermark. May read the log.
    /// </summary>
    public MetadataImage GetImageBefore(long offset)
    {
        if (offset < _sharedImageEnd)
        {
            RollBack(offset);
        }

        return Images.GetImageBefore(offset);
    }

    // Usually an image ends exactly at the offset. Otherwise, the records after the preceding image are read from the log again.
    private void RollBack(long offset)
    {
        _sharedImageEnd = Math.Min(_sharedImageEnd, offset);
        new MetadataImageReader(Images).Read(Log, Images.RollBack(offset), _sharedImageEnd);
    }
}
