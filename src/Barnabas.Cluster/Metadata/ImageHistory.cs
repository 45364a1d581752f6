using Barnabas.Base;

namespace Barnabas.Cluster.Metadata;

/// <summary>
/// The last committed image and all later images. The active controller bases its decisions on <see cref="Latest"/>; other readers see what
/// <see cref="Commit"/> published. Images share unchanged data, so keeping an image is cheap and rolling back is free. Owned by the
/// metadata loop.
/// </summary>
public sealed class ImageHistory(MetadataPublisher publisher)
{
    private readonly ImageBuilder _builder = new();

    /// <summary>Oldest first. Only the first image is committed.</summary>
    private readonly List<MetadataImage> _images = [MetadataImage.Empty];

    private bool _isFromSnapshot;

    /// <summary>Whether a metadata transaction is open.</summary>
    public bool IsInTransaction => _builder.IsInTransaction;

    /// <summary>The latest image, committed or not. Excludes an open metadata transaction.</summary>
    public MetadataImage Latest => _images[^1];

    /// <summary>Applies a record, which appears in an image after <see cref="StoreImage"/>.</summary>
    /// <exception cref="MalformedException">The record is inconsistent with earlier records.</exception>
    public void Apply(MetadataRecord record) => _builder.Apply(record);

    /// <summary>Stores an image of all applied records, unless a metadata transaction is open.</summary>
    /// <param name="endOffset">The offset after the last record.</param>
    /// <param name="epoch">The last record's epoch.</param>
    /// <param name="timestampMs">The timestamp of the last batch.</param>
    public void StoreImage(long endOffset, int epoch, long timestampMs)
    {
        if (!_builder.IsInTransaction)
        {
            _images.Add(_builder.Build(endOffset, epoch, timestampMs));
        }
    }

    /// <summary>Publishes the latest image below the high watermark, unless it is already published.</summary>
    public void Commit(long highWatermark)
    {
        var newest = FindLatestBelow(highWatermark);
        if (newest > 0)
        {
            _images.RemoveRange(0, newest);
            var delta = new MetadataDelta(publisher.Image, _images[0]) { IsFromSnapshot = _isFromSnapshot };
            _isFromSnapshot = false;
            publisher.Publish(delta);
        }
    }

    /// <summary>
    /// Discards the records from <paramref name="offset"/> on, and returns the end offset of the latest remaining image. The caller must
    /// reapply the records from the returned offset up to <paramref name="offset"/>.
    /// </summary>
    public long RollBack(long offset)
    {
        var newest = FindLatestBelow(offset);
        _images.RemoveRange(newest + 1, _images.Count - newest - 1);
        _builder.ResetTo(Latest);
        return Latest.EndOffset;
    }

    /// <summary>
    /// Discards all images before a snapshot is loaded. Once the snapshot is committed, subscribers see anything it lacks as removed.
    /// </summary>
    public void ResetForSnapshot()
    {
        _isFromSnapshot = true;
        _images.Clear();
        _images.Add(MetadataImage.Empty);
        _builder.ResetTo(MetadataImage.Empty);
    }

    /// <summary>Returns the latest image with no record at or after <paramref name="offset"/>.</summary>
    internal MetadataImage GetImageBefore(long offset) => _images[FindLatestBelow(offset)];

    private int FindLatestBelow(long offset)
    {
        var newest = _images.FindLastIndex(image => image.EndOffset <= offset);
        Check.That(newest >= 0);
        return newest;
    }
}
