using Barnabas.Broker.Features;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Log.Recovery;
using Barnabas.Messages;

namespace Barnabas.Broker.LogManagement;

/// <summary>Describes the committed records that are gone from the end of a log. Stateless.</summary>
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

    /// <summary>
    /// Returns the condition for records that a recovery has not found. <paramref name="savedPath"/> has their invalid bytes.
    /// </summary>
    public static Condition Describe(int nodeId, TopicPartition partition, LostRecords lost, string? savedPath)
    {
        var cause = $"{partition} has lost the committed records from {lost.FirstOffset} to {lost.NextOffset - 1}, which were on disk";
        return new(ConditionKind.RecordsLost, $"{partition}")
        {
            Topic = partition.Topic,
            Partition = partition.Partition,
            Severity = ConditionSeverity.Critical,
            Cause = cause,
            PastCause = cause,
            Action =
                $"broker {nodeId} continues at offset {lost.FirstOffset}"
                + (savedPath is null ? "" : $", and keeps the invalid bytes in {savedPath}"),
            Remedy = $"check the disk, reset the groups whose offsets are above {lost.FirstOffset}, and produce the records again",
        };
    }

    /// <summary>Returns the event of a recovery that has truncated the only complete replica at a hole above its checkpoints.</summary>
    public static Condition DescribeHole(int nodeId, TopicPartition partition, long offset, string savedPath)
    {
        const string Remedy = "nothing after a power failure; otherwise check the disk, because the rest may have acknowledged records";
        var cause = $"{partition} had missing or corrupt records at offset {offset} after a crash";
        return new(ConditionKind.RecordsLost, $"{partition}")
        {
            Topic = partition.Topic,
            Partition = partition.Partition,
            Cause = cause,
            PastCause = cause,
            Action = $"broker {nodeId} truncated the log there, and keeps the rest in {savedPath}",
            Remedy = Remedy,
            FollowUp = Remedy,
        };
    }

    /// <summary>Returns the message for the log.</summary>
    public static string Format(Condition condition) => $"{condition.Cause}: {condition.Action}; {condition.Remedy}";
}
