namespace Barnabas.Cluster.Metadata;

/// <summary>A feature with a finalized level above 0.</summary>
public sealed record FeatureLevel(string Name, short Level);

/// <summary>The cluster's finalized feature levels. Immutable; any thread may read it.</summary>
public sealed class FeaturesImage
{
    /// <summary>The features of an empty metadata log.</summary>
    public static readonly FeaturesImage Empty = new(PersistentMap<string, FeatureLevel>.Empty(StringComparer.Ordinal));

    private readonly PersistentMap<string, FeatureLevel> _levels;

    private FeaturesImage(PersistentMap<string, FeatureLevel> levels)
    {
        _levels = levels;
        MetadataVersion = levels.Find(MetadataVersion.FeatureName) is { } found ? new MetadataVersion(found.Level) : MetadataVersion.Lowest;
    }

    /// <summary>Whether the metadata version has been written. Every log begins with it.</summary>
    public bool HasMetadataVersion => _levels.Find(MetadataVersion.FeatureName) is not null;

    public MetadataVersion MetadataVersion { get; }

    /// <summary>All features above level 0, in ordinal order of their names.</summary>
    public IEnumerable<FeatureLevel> All => _levels.Values;

    /// <summary>Returns the level of a feature, or 0 if it is not enabled.</summary>
    public short GetLevel(string name) => _levels.Find(name)?.Level ?? 0;

    internal FeaturesImage With(string name, short level) =>
        new(level == 0 ? _levels.Remove(name) : _levels.Set(name, new FeatureLevel(name, level)));
}
