using System.ComponentModel;

namespace Barnabas.Client.Administering;

/// <summary>A cluster-wide feature, such as <c>transaction.version</c>.</summary>
/// <param name="Name">The feature name.</param>
/// <param name="Level">The finalized level, or 0 if the feature is disabled.</param>
/// <param name="LevelMin">The value of <see cref="MinLevel"/>.</param>
/// <param name="LevelMax">The value of <see cref="MaxLevel"/>.</param>
public sealed record FeatureInfo(string Name, int Level, int LevelMin, int LevelMax)
{
    /// <summary>The lowest level that the brokers support.</summary>
    public int MinLevel { get; init; } = LevelMin;

    /// <summary>The highest level that the brokers support.</summary>
    public int MaxLevel { get; init; } = LevelMax;

    /// <summary>The former name of <see cref="MinLevel"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int LevelMin
    {
        get => MinLevel;
        init => MinLevel = value;
    }

    /// <summary>The former name of <see cref="MaxLevel"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int LevelMax
    {
        get => MaxLevel;
        init => MaxLevel = value;
    }
}

/// <summary>The permitted direction of a feature level change. The values are those of the Kafka protocol.</summary>
public enum FeatureChange : sbyte
{
    /// <summary>Permits only an upgrade.</summary>
    Upgrade = 1,

    /// <summary>Also permits a downgrade that loses no metadata.</summary>
    SafeDowngrade = 2,

    /// <summary>Also permits a downgrade that loses metadata.</summary>
    UnsafeDowngrade = 3,
}
