using Barnabas.Base;

namespace Barnabas.Cluster.Metadata;

/// <summary>
/// The last committed image and all that came after it. Owned by the metadata loop. The leader decides on <see cref="Latest"/>; everyone
/// else sees what <see cref="Commit"/> published. Images share what did not change, so that keeping one costs little, and going back to it
/// nothing.
/// </summary>
public sealed class ImageHistory(MetadataPublisher publisher)
{
    private readonly ImageBuilder _builder = new();

    /// <summary>Oldest first: the first is committed, the others wait for it.</summary>
    private readonly List<MetadataImage> _images = [MetadataImage.Empty];

    private bool _hasStartedOver;

    /// <summary>True while a change that spans several batches is open.</summary>
    public bool IsInTransaction => _builder.IsInTransaction;

    /// <summary>The newest image, committed or not; without a change that spans several batches and is still open.</summary>
    public MetadataImage Latest => _images[^1];

    /// <summary>Applies a record. It is in no image before <see cref="Keep"/>.</summary>
    /// <exception cref="MalformedException">The record does not fit what was applied before it.</exception>
    public void Apply(MetadataRecord record) => _builder.Apply(record);

    /// <summary>Makes an image of all that was applied, unless a change that spans several batches is open.</summary>
    /// <param name="endOffset">The offset after the last record.</param>
    /// <param name="epoch">That record's epoch.</param>
    /// <param name="timestampMs">The timestamp of its batch.</param>
    public void Keep(long endOffset, int epoch, long timestampMs)
    {
        if (!_builder.IsInTransaction)
        {
            _images.Add(_builder.Build(endOffset, epoch, timestampMs));
        }
    }

    /// <summary>Publishes the newest image that lies below the high watermark, if it was not published yet.</summary>
    public void Commit(long highWatermark)
    {
        var newest = NewestBelow(highWatermark);
        if (newest > 0)
        {
            _images.RemoveRange(0, newest);
            var delta = new MetadataDelta(publisher.Image, _images[0]) { IsFromSnapshot = _hasStartedOver };
            _hasStartedOver = false;
            publisher.Publish(delta);
        }
    }

    /// <summary>
    /// Forgets what was applied from <paramref name="offset"/> on, and returns where the image ends that is the newest now: records between
    /// the two are to be applied again.
    /// </summary>
    public long GoBack(long offset)
    {
        var newest = NewestBelow(offset);
        _images.RemoveRange(newest + 1, _images.Count - newest - 1);
        _builder.GoBack(Latest);
        return Latest.EndOffset;
    }

    /// <summary>Forgets everything: a snapshot follows. What it has not is gone for subscribers too, once it is committed.</summary>
    public void StartOver()
    {
        _hasStartedOver = true;
        _images.Clear();
        _images.Add(MetadataImage.Empty);
        _builder.GoBack(MetadataImage.Empty);
    }

    /// <summary>The newest image that has no record at or after <paramref name="offset"/>.</summary>
    internal MetadataImage Before(long offset) => _images[NewestBelow(offset)];

    private int NewestBelow(long offset)
    {
        var newest = _images.FindLastIndex(image => image.EndOffset <= offset);
        Check.That(newest >= 0);
        return newest;
    }
}
