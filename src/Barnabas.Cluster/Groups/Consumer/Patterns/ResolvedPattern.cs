using System.Collections.Immutable;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer.Patterns;

/// <summary>The topics that a regular expression matched. Immutable.</summary>
/// <param name="Topics">The topic names, in ordinal order.</param>
/// <param name="Version">The end offset of the metadata image that was used.</param>
/// <param name="TimestampMs">The time of resolution, in wall-clock milliseconds.</param>
internal sealed record ResolvedPattern(ImmutableArray<string> Topics, long Version, long TimestampMs)
{
    public static ResolvedPattern From(ConsumerGroupRegularExpressionValue value) =>
        new(MemberRecords.SortNames(value.Topics), value.Version, value.Timestamp);

    public ConsumerGroupRegularExpressionValue ToValue() =>
        new()
        {
            Topics = [.. Topics],
            Version = Version,
            Timestamp = TimestampMs,
        };
}
