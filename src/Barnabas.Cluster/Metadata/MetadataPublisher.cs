namespace Barnabas.Cluster.Metadata;

/// <summary>Receives every metadata change, in order.</summary>
public interface IMetadataSubscriber
{
    /// <summary>
    /// Called on the metadata loop when a new image is published. Must post any work to another loop and return immediately.
    /// </summary>
    void OnMetadata(MetadataDelta delta);
}

/// <summary>
/// Publishes the latest committed metadata. Owned by the metadata loop, with one volatile write per image; any thread may read.
/// </summary>
public sealed class MetadataPublisher
{
    private readonly List<IMetadataSubscriber> _subscribers = [];
    private MetadataImage _image = MetadataImage.Empty;

    /// <summary>The latest committed image. Read it once per operation, because a second read may return a newer image.</summary>
    public MetadataImage Image => Volatile.Read(ref _image);

    /// <summary>Adds a subscriber and sends it the current image. Call on the metadata loop, or before that loop starts.</summary>
    public void Subscribe(IMetadataSubscriber subscriber)
    {
        _subscribers.Add(subscriber);
        if (!ReferenceEquals(_image, MetadataImage.Empty))
        {
            subscriber.OnMetadata(new MetadataDelta(MetadataImage.Empty, _image));
        }
    }

    /// <summary>Adds a subscriber that has already processed the current image. Call on the metadata loop.</summary>
    public void SubscribeToChanges(IMetadataSubscriber subscriber) => _subscribers.Add(subscriber);

    internal void Publish(MetadataDelta delta)
    {
        Volatile.Write(ref _image, delta.After);
        foreach (var subscriber in _subscribers)
        {
            subscriber.OnMetadata(delta);
        }
    }
}
