using Barnabas.Broker.Features;
using Barnabas.Broker.Logging;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;

namespace Barnabas.Broker.Healing;

/// <summary>Reports the committed records that a follower has to truncate, in the log and as a condition. Immutable.</summary>
internal sealed class TruncationReports(int nodeId, OperatorLog log, ConditionHistory history)
{
    /// <summary>Reports a copy that is complete, or has to wait. Any thread may call it.</summary>
    public void Report(KeptTail tail)
    {
        var cause = $"the leader of {tail.Partition} lacks the committed records from {tail.FirstOffset} to {tail.HighWatermark - 1}";
        var (action, remedy) = tail.Error is null
            ? (
                $"broker {nodeId} copied them to {tail.Path}, and truncates its log",
                "read them with 'barnabas log dump', produce those that you need again, and delete the copy"
            )
            : (
                $"broker {nodeId} does not replicate the partition, because it cannot copy them to {tail.Path} ({tail.Error})",
                "free disk space or correct that error"
            );
        log.Error("replicas", $"{cause}: {action}; {remedy}");
        history.Record(
            new(ConditionKind.RecordsTruncated, $"{tail.Partition}")
            {
                Topic = tail.Partition.Topic,
                Partition = tail.Partition.Partition,
                Severity = ConditionSeverity.Critical,
                Cause = cause,
                PastCause = cause,
                Action = action,
                Remedy = remedy,
                FollowUp = remedy,
            },
            holdMs: tail.Error is null ? 0 : ConditionHistory.RetentionMs
        );
    }
}
