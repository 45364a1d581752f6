using System.Globalization;

namespace Barnabas.Protocol;

/// <summary>The levels of the <c>metadata.version</c> feature, and the release names that Kafka gives them. Stateless.</summary>
public static class MetadataLevels
{
    /// <summary>The name of the feature.</summary>
    public const string FeatureName = "metadata.version";

    /// <summary>The level of the first of <see cref="Names"/>.</summary>
    public const short Lowest = 7;

    /// <summary>The level with which Barnabas creates a cluster.</summary>
    public const short NewClusterDefault = 30;

    /// <summary>The names of consecutive levels, from <see cref="Lowest"/>.</summary>
    public static IReadOnlyList<string> Names { get; } =
    [
        "3.3-IV3",
        "3.4-IV0",
        "3.5-IV0",
        "3.5-IV1",
        "3.5-IV2",
        "3.6-IV0",
        "3.6-IV1",
        "3.6-IV2",
        "3.7-IV0",
        "3.7-IV1",
        "3.7-IV2",
        "3.7-IV3",
        "3.7-IV4",
        "3.8-IV0",
        "3.9-IV0",
        "4.0-IV0",
        "4.0-IV1",
        "4.0-IV2",
        "4.0-IV3",
        "4.1-IV0",
        "4.1-IV1",
        "4.2-IV0",
        "4.2-IV1",
        "4.3-IV0",
        "4.4-IV0",
        "4.4-IV1",
        "4.4-IV2",
    ];

    /// <summary>Returns the name of a level, such as <c>4.3-IV0</c>, or its number if it has no known name.</summary>
    public static string GetName(int level) => Names.ElementAtOrDefault(level - Lowest) ?? level.ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns the level of a name, or the last level of a release such as <c>4.2</c> or <c>4.2.1</c>; null if unknown.</summary>
    public static short? Find(string name)
    {
        var release = string.Join('.', name.Split('.').Take(2));
        for (var i = Names.Count - 1; i >= 0; i--)
        {
            if (Names[i] == release || Names[i].Split('-')[0] == release)
            {
                return (short)(Lowest + i);
            }
        }

        return null;
    }
}
