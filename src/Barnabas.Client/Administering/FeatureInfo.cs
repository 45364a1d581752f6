using System.ComponentModel;

namespace Barnabas.Client.Administering;

/// <summary>Something that all nodes have to agree on before it is used, such as <c>transaction.version</c>.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Level">What the cluster has agreed on; 0 for nothing.</param>
/// <param name="LevelMin">The lowest level that the brokers speak.</param>
/// <param name="LevelMax">The highest level that the brokers speak.</param>
public sealed record FeatureInfo(string Name, int Level, int LevelMin, int LevelMax)
{
    /// <summary>The lowest level that the brokers support.</summary>
    public int MinLevel { get; init; } = LevelMin;

    /// <summary>The highest level that the brokers support.</summary>
    public int MaxLevel { get; init; } = LevelMax;

    /// <summary>The former name of <see cref="MinLevel"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int LevelMin { get => MinLevel; init => MinLevel = value; }

    /// <summary>The former name of <see cref="MaxLevel"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int LevelMax { get => MaxLevel; init => MaxLevel = value; }
}

/// <summary>Which changes of a feature's level are wanted, by their numbers in the protocol.</summary>
public enum FeatureChange : sbyte
{
    /// <summary>Only to a higher one.</summary>
    Upgrade = 1,

    /// <summary>Also to a lower one, where nothing is lost.</summary>
    SafeDowngrade = 2,

    /// <summary>Also to a lower one that loses metadata.</summary>
    UnsafeDowngrade = 3,
}
