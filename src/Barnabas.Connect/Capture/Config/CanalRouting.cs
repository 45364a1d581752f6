namespace Barnabas.Connect.Capture.Config;

/// <summary>The <c>canal.mq.*</c> settings. A key that is missing or empty is null. The router parses the lists. Immutable.</summary>
internal sealed record CanalRouting
{
    public string? Topic { get; init; }

    public string? DynamicTopic { get; init; }

    public int? Partition { get; init; }

    public int? PartitionsNum { get; init; }

    public string? PartitionHash { get; init; }

    public string? DynamicTopicPartitionNum { get; init; }

    public bool DatabaseHash { get; init; } = true;
}
