namespace Barnabas.Cluster.Controller.Topics;

/// <summary>The controller's rules for schedule topics. Stateless.</summary>
public static class ScheduleTopics
{
    /// <summary>
    /// The values of Kafka's keys on every schedule topic. They are also stored, so that a Kafka broker never deletes a waiting record.
    /// </summary>
    public static IReadOnlyDictionary<string, string> LockedValues { get; } = new Dictionary<string, string>(StringComparer.Ordinal)
    {
        ["cleanup.policy"] = "delete",
        ["retention.ms"] = "-1",
        ["retention.bytes"] = "-1",
        ["message.timestamp.type"] = "LogAppendTime",
        ["compression.type"] = "uncompressed",
        ["segment.bytes"] = "67108864",
        ["max.message.bytes"] = "16777216",
    };
}
