using System.Buffers.Text;
using System.Text;
using Barnabas.Protocol.Records;

namespace Barnabas.Connect.Copying;

/// <summary>
/// The header <c>barnabas.origin</c>, whose value is <c>OFFSET,TOPIC,CLUSTER[,CLUSTER...]</c>: the record's offset in the last cluster, the
/// ID of the topic that the mirror wrote to, and the IDs of the clusters that the record has passed, oldest first.
/// </summary>
internal readonly ref struct OriginHeader(long offset, ReadOnlySpan<byte> clusters)
{
    public const byte Separator = (byte)',';

    public static ReadOnlySpan<byte> Name => "barnabas.origin"u8;

    public long Offset { get; } = offset;

    /// <summary>The encoded cluster IDs with their separators.</summary>
    public ReadOnlySpan<byte> Clusters { get; } = clusters;

    /// <summary>Encodes a topic ID or a cluster ID. Kafka accepts any text as a cluster ID.</summary>
    public static byte[] Encode(string id) => Encoding.ASCII.GetBytes(Uri.EscapeDataString(id));

    /// <summary>
    /// Parses a value. Returns false if the value is malformed or names another topic, because applications forward the headers that they
    /// read.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> value, ReadOnlySpan<byte> topicId, out OriginHeader origin)
    {
        var isValid =
            Utf8Parser.TryParse(value, out long offset, out var digits)
            && value.Length > digits + topicId.Length + 2
            && value[digits] == Separator
            && value[(digits + 1)..].StartsWith(topicId)
            && value[digits + topicId.Length + 1] == Separator;
        origin = isValid ? new OriginHeader(offset, value[(digits + topicId.Length + 2)..]) : default;
        return isValid;
    }

    /// <summary>
    /// Returns a record's source offset if a mirror copied the record from this cluster into this topic, and otherwise -1.
    /// </summary>
    public static long FindOffset(RecordHeaderReader headers, ReadOnlySpan<byte> topicId, ReadOnlySpan<byte> cluster)
    {
        while (headers.TryRead(out var name, out var value))
        {
            if (
                name.SequenceEqual(Name)
                && TryParse(value.Span, topicId, out var origin)
                && origin.Clusters[(origin.Clusters.LastIndexOf(Separator) + 1)..].SequenceEqual(cluster)
            )
            {
                return origin.Offset;
            }
        }

        return -1;
    }

    public bool HasPassed(ReadOnlySpan<byte> cluster)
    {
        foreach (var range in Clusters.Split(Separator))
        {
            if (Clusters[range].SequenceEqual(cluster))
            {
                return true;
            }
        }

        return false;
    }
}
