using Barnabas.Cluster.Metadata;
using LogEnd = Barnabas.Messages.BrokerHeartbeatRequest.LogEnd;

namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>Compares the logs that brokers describe in their heartbeats. Stateless.</summary>
public static class LogEnds
{
    /// <summary>The feature that a broker lists in its registration if it describes its logs. It never has a level above 0.</summary>
    public const string Feature = "barnabas.log.ends";

    /// <summary>Returns whether a broker describes its logs, which Kafka and earlier releases do not.</summary>
    internal static bool AreReportedBy(BrokerImage broker) => broker.Features.Any(feature => feature.Name == Feature);

    /// <summary>Returns the epoch of a log's last record, or -1, and its end offset. A higher rank means a later log.</summary>
    internal static (int Epoch, long EndOffset) GetRank(LogEnd log) => (log.LastEpochs is [.., var last] ? last.Epoch : -1, log.EndOffset);

    /// <summary>Returns false if a log is known to lack the last record below the high watermark of another.</summary>
    internal static bool MayHaveCommitted(LogEnd log, LogEnd other) =>
        log.EndOffset >= other.HighWatermark
        && (FindEpochBefore(log, other.HighWatermark), FindEpochBefore(other, other.HighWatermark)) switch
        {
            ({ } epoch, { } otherEpoch) => epoch == otherEpoch,
            _ => true,
        };

    /// <summary>Returns whether a log has the last record of another, and either later ones or those of its hole.</summary>
    internal static bool Continues(LogEnd log, LogEnd prefix)
    {
        var (epoch, endOffset) = GetRank(prefix);
        var hasMore = log.EndOffset > endOffset || (log.EndOffset == endOffset && prefix.HasHole && !log.HasHole);
        if (!hasMore || epoch < 0)
        {
            return hasMore;
        }

        // The history may begin after that record, because of retention or because a report has only the last epochs.
        return FindEpochBefore(log, endOffset) is { } shared ? shared == epoch : log.LastEpochs is [var first, ..] && first.Epoch >= epoch;
    }

    private static int? FindEpochBefore(LogEnd log, long offset) => log.LastEpochs.FindLast(entry => entry.StartOffset < offset)?.Epoch;
}
