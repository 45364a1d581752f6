using System.Globalization;
using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Broker.Tiering.Ownership;

/// <summary>A position in the metadata log, which only a cluster that continues that log has. Immutable.</summary>
/// <param name="TimelineId">The timeline, or <see cref="NoTimeline"/>.</param>
/// <param name="Offset">The offset after a committed record in that timeline.</param>
internal sealed record OwnerToken(string TimelineId, long Offset)
{
    /// <summary>Stands for a cluster whose controller keeps no lineage.</summary>
    public const string NoTimeline = "none";

    public static OwnerToken FromImage(MetadataImage image) => new(image.Lineage.Current?.Id ?? NoTimeline, image.EndOffset);

    /// <summary>Parses the result of <see cref="Format"/>. Returns null if it is mistyped, or from a cluster with another ID.</summary>
    public static OwnerToken? Parse(string text, string clusterId) =>
        text.Split('.') is [var id, var number, _]
        && long.TryParse(number, CultureInfo.InvariantCulture, out var offset)
        && new OwnerToken(id, offset) is var token
        && token.Format(clusterId) == text
            ? token
            : null;

    /// <summary>Returns the text for <c>barnabas tier transfer</c>, with a checksum.</summary>
    public string Format(string clusterId) =>
        $"{TimelineId}.{Offset}.{Crc32C.Compute(Encoding.UTF8.GetBytes($"{clusterId} {TimelineId} {Offset}")):x8}";
}
