using Barnabas.Cluster.Raft;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Metadata;

/// <summary>
/// Reads snapshots and batches of the log into the images, and what they say of the quorum into its history, if one is given. Owned by who
/// reads, and used once.
/// </summary>
internal sealed class MetadataReading(ImageHistory images, VoterHistory? quorum = null) : IMetadataReader
{
    private SnapshotId? _snapshot;
    private long _togetherBelow;
    private RecordBatchHeader? _applied;

    /// <summary>Records of the snapshot that format wrote: the first leader writes them into the log, where they begin to count.</summary>
    public List<MetadataRecord> Bootstrap { get; } = [];

    /// <summary>Reads a snapshot, which has one image; from <paramref name="fileName"/> if it does not have its final name yet.</summary>
    public void Read(SnapshotFiles files, SnapshotId snapshot, string? fileName = null)
    {
        _snapshot = snapshot;
        files.ReadFile(fileName ?? snapshot.FileName, this);
        Keep();
        _snapshot = null;
    }

    /// <summary>
    /// Reads the log from an offset on. Each batch gets an image, but those below <paramref name="togetherBelow"/> one between them.
    /// </summary>
    public void Read(MetadataLog log, long fromOffset, long togetherBelow)
    {
        _togetherBelow = togetherBelow;
        log.Read(fromOffset, this);
        Keep();
    }

    /// <summary>Reads batches that were appended to the log.</summary>
    public void Read(ReadOnlySpan<byte> batches)
    {
        MetadataBatches.Read(batches, 0, this);
        Keep();
    }

    /// <inheritdoc/>
    public void Batch(in RecordBatchHeader header)
    {
        if (_snapshot is null && header.NextOffset > _togetherBelow)
        {
            Keep();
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
    public void Voters(VoterSet voters, long offset) => quorum?.Add(PlaceOf(offset), voters);

    /// <inheritdoc/>
    public void KRaftVersion(short version, long offset) => quorum?.Add(PlaceOf(offset), version);

    // What a snapshot says was in the log before its end, unless format wrote it.
    private long PlaceOf(long offset) => _snapshot is { } snapshot ? snapshot.EndOffset - 1 : offset;

    private void Keep()
    {
        if (_applied is { } batch && _snapshot is not { EndOffset: 0 })
        {
            images.Keep(
                _snapshot?.EndOffset ?? batch.NextOffset, _snapshot?.Epoch ?? batch.PartitionLeaderEpoch, batch.MaxTimestamp);
        }

        _applied = null;
    }
}
