using System.Globalization;

namespace Barnabas.Cluster.Metadata;

/// <summary>The part of the metadata log that one active controller has written. Immutable.</summary>
/// <param name="CreatedMs">The controller's wall-clock time at the beginning.</param>
/// <param name="Nonce">A random number, which distinguishes copies of a cluster.</param>
/// <param name="StartOffset">The offset of the record that begins the timeline.</param>
public sealed record Timeline(long CreatedMs, uint Nonce, long StartOffset)
{
    public string Id => $"{CreatedMs:x}-{Nonce:x}";
}

/// <summary>
/// The timelines of a cluster with tiered storage, from the oldest to the current one. A copy of the cluster has the same ID, offsets and
/// epochs, but its controller begins another timeline. Immutable.
/// </summary>
public sealed class ClusterLineage
{
    /// <summary>The cluster-wide broker key that stores the lineage, because Kafka and earlier releases keep such keys.</summary>
    public const string Key = "barnabas.tier.lineage";

    // The value must fit into the 32,767 bytes of a string.
    private const int MaxTimelines = 1000;

    private readonly Timeline[] _timelines;

    private ClusterLineage(Timeline[] timelines) => _timelines = timelines;

    public static ClusterLineage Empty { get; } = new([]);

    public IReadOnlyList<Timeline> Timelines => _timelines;

    /// <summary>The current timeline, or null if no controller has begun one.</summary>
    public Timeline? Current => _timelines is [.., var last] ? last : null;

    /// <summary>Parses the value of <see cref="Key"/>, and skips invalid entries.</summary>
    public static ClusterLineage Parse(string? value) => new([.. (value ?? "").Split(',').Select(ParseTimeline).OfType<Timeline>()]);

    /// <summary>Returns the offset after a timeline: <see cref="long.MaxValue"/> for the current one, or -1 for an unknown one.</summary>
    public long FindEnd(string id) =>
        Array.FindLastIndex(_timelines, timeline => timeline.Id == id) is >= 0 and var index
            ? _timelines.ElementAtOrDefault(index + 1)?.StartOffset ?? long.MaxValue
            : -1;

    /// <summary>Returns the value of <see cref="Key"/>.</summary>
    public override string ToString() => string.Join(',', _timelines.Select(timeline => $"{timeline.Id}-{timeline.StartOffset:x}"));

    internal ClusterLineage With(Timeline next) => new([.. _timelines.TakeLast(MaxTimelines - 1), next]);

    internal MetadataRecord ToRecord() => ImageRecords.CreateConfig(ConfigResource.ClusterDefault, Key, ToString());

    private static Timeline? ParseTimeline(string text) =>
        text.Split('-') is [var time, var random, var start]
        && long.TryParse(time, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var createdMs)
        && uint.TryParse(random, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var nonce)
        && long.TryParse(start, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var offset)
            ? new(createdMs, nonce, offset)
            : null;
}
