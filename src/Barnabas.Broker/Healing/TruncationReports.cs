using Barnabas.Broker.Features;
using Barnabas.Log.Directories;
using Barnabas.Messages;

namespace Barnabas.Broker.Healing;

/// <summary>Describes the committed records that a follower has to truncate. Stateless.</summary>
internal static class TruncationReports
{
    /// <summary>Returns the condition, which lasts until the operator deletes the directory.</summary>
    public static Condition Describe(int nodeId, KeptTail tail)
    {
        var records = $"the committed records from {tail.FirstOffset} to {tail.HighWatermark - 1}";
        return new(ConditionKind.RecordsTruncated, tail.Path)
        {
            Topic = tail.Partition.Topic,
            Partition = tail.Partition.Partition,
            Severity = tail.Error is null ? ConditionSeverity.Warning : ConditionSeverity.Critical,
            Cause = $"the leader of {tail.Partition} lacks {records}",
            PastCause = $"the leader of {tail.Partition} lacked {records}",
            Action = tail switch
            {
                { Error: { } error } =>
                    $"broker {nodeId} does not replicate the partition, because it cannot copy them to {tail.Path} ({error})",
                { IsIncomplete: true } =>
                    $"broker {nodeId} moved only some of them to {tail.Path}, because its segment had lost the others",
                _ => $"broker {nodeId} moved them from its log to {tail.Path}",
            },
            Remedy = tail.Error is null
                ? "read them with 'barnabas log dump', produce those that you need again, and delete the directory"
                : "free disk space or correct that error",
        };
    }

    /// <summary>Returns the message for the log.</summary>
    public static string Format(int nodeId, KeptTail tail)
    {
        var condition = Describe(nodeId, tail);
        return $"{condition.Cause}: {condition.Action}; {condition.Remedy}";
    }
}
