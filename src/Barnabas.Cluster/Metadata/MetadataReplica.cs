using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Raft;

namespace Barnabas.Cluster.Metadata;

/// <summary>
/// The metadata as every node of a cluster has it: the log, its snapshots, and images of what they say. Loaded by <see cref="MetadataLoad"/>,
/// then owned by the metadata loop. Images follow the log to its end; only what is committed is published.
/// </summary>
public sealed class MetadataReplica
{
    /// <summary>Batches below have one image between them: they were read at once.</summary>
    private long _togetherBelow;

    internal MetadataReplica(MetadataLog log, SnapshotFiles snapshots, ImageHistory images)
    {
        Log = log;
        Snapshots = snapshots;
        Images = images;
        _togetherBelow = log.EndOffset;
    }

    public MetadataLog Log { get; }

    public SnapshotFiles Snapshots { get; }

    public ImageHistory Images { get; }

    /// <summary>The newest snapshot on disk.</summary>
    public SnapshotId LastSnapshot { get; set; }

    /// <summary>Epoch of the last record, whether the log still has it or only the snapshot.</summary>
    public int LastEpoch => Math.Max(Log.LastEpoch, LastSnapshot.Epoch);

    /// <summary>Appends what this node decided as the leader: one batch, and its records as they were before they were encoded.</summary>
    /// <exception cref="ShortageException">There is no room, and nothing has changed.</exception>
    public void Append(ReadOnlySpan<byte> batch, ReadOnlySpan<MetadataRecord> records, int epoch, long nowMs)
    {
        Log.Append(batch, nowMs);
        foreach (ref readonly var record in records)
        {
            Images.Apply(record);
        }

        Images.Keep(Log.EndOffset, epoch, nowMs);
    }

    /// <summary>Appends whole batches as they are: the quorum's own records, and all that another leader has sent.</summary>
    /// <param name="batches">The batches.</param>
    /// <param name="quorum">Takes what another leader says of the quorum; null for what this node's own role has said.</param>
    /// <param name="nowMs">The time.</param>
    /// <exception cref="MalformedException">They do not continue the log, or say what this program does not understand.</exception>
    /// <exception cref="ShortageException">There is no room, and nothing has changed.</exception>
    public void Append(ReadOnlySpan<byte> batches, VoterHistory? quorum, long nowMs)
    {
        Log.Append(batches, nowMs);
        new MetadataReading(Images, quorum).Read(batches);
    }

    /// <summary>Everything below is committed: it is published.</summary>
    public void Commit(long highWatermark)
    {
        Log.Commit(highWatermark);
        if (highWatermark < _togetherBelow)
        {
            GoBack(highWatermark);
        }

        Images.Commit(highWatermark);
    }

    /// <summary>Cuts off what lies behind an offset, never below the high watermark: the leader has other records there. Blocks.</summary>
    public void TruncateTo(long offset)
    {
        Check.That(offset >= Log.HighWatermark);
        Log.TruncateTo(offset);
        GoBack(Log.EndOffset);
    }

    /// <summary>Goes on behind a snapshot that came from the leader, instead of all that is here. Blocks.</summary>
    /// <exception cref="MalformedException">The snapshot says what this program does not understand.</exception>
    public void StartOver(SnapshotId snapshot, VoterHistory quorum, long nowMs)
    {
        Log.StartOver(snapshot.EndOffset, nowMs);
        LastSnapshot = snapshot;
        Images.StartOver();
        quorum.CutTo(0);
        new MetadataReading(Images, quorum).Read(Snapshots, snapshot);
        _togetherBelow = snapshot.EndOffset;
    }

    /// <summary>The image of all records below <paramref name="offset"/>, which is not below the high watermark. May read the log.</summary>
    public MetadataImage GetImageBefore(long offset)
    {
        if (offset < _togetherBelow)
        {
            GoBack(offset);
        }

        return Images.Before(offset);
    }

    // Mostly there is an image that ends just there. What has none of its own is read from the log again.
    private void GoBack(long offset)
    {
        _togetherBelow = Math.Min(_togetherBelow, offset);
        new MetadataReading(Images).Read(Log, Images.GoBack(offset), _togetherBelow);
    }
}
