namespace Barnabas.Cluster.Metadata;

/// <summary>
/// The cluster metadata at one offset of the metadata log. Immutable: a change creates a new image that shares unchanged data. Any thread
/// may read it; the latest committed image is <see cref="MetadataPublisher.Image"/>.
/// </summary>
public sealed record MetadataImage
{
    /// <summary>The metadata of an empty log.</summary>
    public static readonly MetadataImage Empty = new();

    /// <summary>The offset after the last record in the image.</summary>
    public long EndOffset { get; init; }

    /// <summary>The Raft epoch of the last record in the image.</summary>
    public int Epoch { get; init; }

    /// <summary>The timestamp of the last batch in the image, in wall-clock milliseconds, or 0 for an empty image.</summary>
    public long TimestampMs { get; init; }

    public FeaturesImage Features { get; init; } = FeaturesImage.Empty;

    /// <summary>The registered brokers by ID, including fenced brokers.</summary>
    public PersistentMap<int, BrokerImage> Brokers { get; init; } = PersistentMap<int, BrokerImage>.Empty(Comparer<int>.Default);

    /// <summary>The registered controllers by ID.</summary>
    public PersistentMap<int, ControllerImage> Controllers { get; init; } =
        PersistentMap<int, ControllerImage>.Empty(Comparer<int>.Default);

    public TopicsImage Topics { get; init; } = TopicsImage.Empty;

    public ConfigsImage Configs { get; init; } = ConfigsImage.Empty;

    public SecurityImage Security { get; init; } = SecurityImage.Empty;

    /// <summary>The timelines. Their key is not among the <see cref="Configs"/>, so clients neither see nor replace it.</summary>
    public ClusterLineage Lineage { get; init; } = ClusterLineage.Empty;

    /// <summary>The first producer ID that has not been allocated to a broker.</summary>
    public long NextProducerId { get; init; }

    /// <summary>Whether the broker is registered, unfenced and not in controlled shutdown.</summary>
    public bool IsActive(int brokerId) => Brokers.Find(brokerId) is { IsActive: true };

    /// <summary>Whether the broker is active and has this broker epoch. A negative epoch matches any.</summary>
    public bool IsActive(int brokerId, long brokerEpoch) =>
        Brokers.Find(brokerId) is { IsActive: true } broker && (brokerEpoch < 0 || brokerEpoch == broker.Epoch);
}
