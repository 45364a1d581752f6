namespace Barnabas.Messages;

/// <summary>The subject of a DescribeStatistics request.</summary>
public enum StatisticsKind : sbyte
{
    NodeHistory,
    TopicHistory,
    GroupHistory,
    Summary,
    Connections,

    /// <summary>The first unread records at committed offsets. Only brokers send this request.</summary>
    UnreadRecords,

    /// <summary>The status of the mirrors, and of the mirrored partitions that the broker leads.</summary>
    Mirrors,

    /// <summary>The failures that the broker has confined to a request or a partition.</summary>
    Failures,

    /// <summary>The released records that a promoted partition has mirrored from its source. Only brokers send this request.</summary>
    MirroredReleases,

    /// <summary>The tiered topics, with the status of the partitions that the broker leads.</summary>
    Tiers,

    /// <summary>The broker's schema registry. Like the brokers' addresses, it needs no permission.</summary>
    Registry,

    /// <summary>The broker's current faults, and those that have ended recently.</summary>
    Conditions,
}

/// <summary>The series of a node's history, in their order in the response. Rates are per second.</summary>
public enum NodeSeries
{
    RecordsIn,
    BytesIn,
    BytesOut,
    ProduceP50Ms,
    ProduceP99Ms,
    FetchP50Ms,
    FetchP99Ms,
    DiskBytes,
    Connections,
}

/// <summary>The series of a topic's history, in their order in the response. All are rates per second.</summary>
public enum TopicSeries
{
    RecordsIn,
    BytesIn,
    BytesOut,
}

/// <summary>The series of a group's history, in their order in the response.</summary>
public enum GroupSeries
{
    LagRecords,
    LagSeconds,
}
