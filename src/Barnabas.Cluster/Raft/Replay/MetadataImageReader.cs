using Barnabas.Cluster.Metadata;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Raft.Replay;

/// <summary>
/// Reads snapshots and log batches into the image history and, optionally, the voter history. Owned by its caller and used once.
/// </summary>
internal sealed class MetadataImageReader(ImageHistory images, VoterHistory? quorum = null) : IMetadataReader
{
    private SnapshotId? _snapshot;
    private long _sharedImageEnd;
    private RecordBatchHeader? _applied;

    /// <summary>The records of the bootstrap snapshot, which take effect when the first leader writes them to the log.</summary>
    public List<MetadataRecord> Bootstrap { get; } = [];

    /// <summary>Reads a snapshot into one image. Pass <paramref name="fileName"/> if the file does not have its final name yet.</summary>
    public void Read(SnapshotFiles files, SnapshotId snapshot, string? fileName = null)
    {
        _snapshot = snapshot;
        files.ReadFile(fileName ?? snapshot.FileName, this);
        StoreImage();
        _snapshot = null;
    }

    /// <summary>
    /// Reads the log from an offset. Each batch gets an image, except that batches below <paramref name="sharedImageEnd"/> share one.
    /// </summary>
    public void Read(MetadataLog log, long fromOffset, long sharedImageEnd)
    {
        _sharedImageEnd = sharedImageEnd;
        log.Read(fromOffset, this);
        StoreImage();
    }

    /// <summary>Reads batches that were appended to the log.</summary>
    public void Read(ReadOnlySpan<byte> batches)
    {
        MetadataBatches.Read(batches, 0, this);
        StoreImage();
    }

    /// <inheritdoc/>
    public void Batch(in RecordBatchHeader header)
    {
        if (_snapshot is null && header.NextOffset > _sharedImageEnd)
        {
            StoreImage();
        }

        _applied = header;
    }

    /// <inheritdoc/>
    public void Record(MetadataRecord record, long offset)
    {
        if (_snapshot is { EndOffset: 0 })
        {
            Bootstrap.Add(record);
        }
        else
        {
            images.Apply(record);
        }
    }

    /// <inheritdoc/>
    public void Voters(VoterSet voters, long offset) => quorum?.Add(GetEffectiveOffset(offset), voters);

    /// <inheritdoc/>
    public void KRaftVersion(short version, long offset) => quorum?.Add(GetEffectiveOffset(offset), version);

    // A snapshot's control records take effect at the last offset that the snapshot covers. For the bootstrap snapshot, that is offset -1.
    private long GetEffectiveOffset(long offset) => _snapshot is { } snapshot ? snapshot.EndOffset - 1 : offset;

    private void StoreImage()
    {
        if (_applied is { } batch && _snapshot is not { EndOffset: 0 })
        {
            images.StoreImage(_snapshot?.EndOffset ?? batch.NextOffset, _snapshot?.Epoch ?? batch.PartitionLeaderEpoch, batch.MaxTimestamp);
        }

        _applied = null;
    }
}
