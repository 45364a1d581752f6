using Barnabas.Base;

namespace Barnabas.Operations.Statistics;

/// <summary>The reason why a figure is unknown.</summary>
internal enum UnknownReason
{
    /// <summary>The figure is known.</summary>
    None,

    /// <summary>The broker is down, or did not respond in time.</summary>
    NoResponse,

    /// <summary>The broker is Apache Kafka, or a version of Barnabas without statistics.</summary>
    NotSupported,

    /// <summary>The principal lacks a permission.</summary>
    NoPermission,

    /// <summary>The partition has no leader.</summary>
    NoLeader,

    /// <summary>The topic or partition does not exist.</summary>
    NotFound,

    /// <summary>The query has read as many bytes as it may.</summary>
    LimitReached,

    /// <summary>The record has no timestamp.</summary>
    NoTimestamp,

    /// <summary>The broker returned another error, or corrupt records.</summary>
    Failed,
}

/// <summary>A broker whose figures are missing from a result. Immutable.</summary>
internal sealed record MissingNode(int NodeId, UnknownReason Reason, string Message);

/// <summary>The brokers that a result covers, and those that it lacks, both sorted by ID. Immutable.</summary>
internal sealed record Coverage(IReadOnlyList<int> Responded, IReadOnlyList<MissingNode> Missing)
{
    public bool IsComplete => Missing.Count == 0;

    /// <summary>Whether no broker returned figures, and at least one does not serve statistics.</summary>
    public bool IsUnsupported => Responded.Count == 0 && Missing.Any(node => node.Reason == UnknownReason.NotSupported);

    /// <summary>Whether a broker denied the request. Only a group's coordinator knows which topics the request covers.</summary>
    public bool IsDenied => Missing.Any(node => node.Reason == UnknownReason.NoPermission);

    /// <summary>Returns the reason that corresponds to an error code.</summary>
    public static UnknownReason GetReason(ErrorCode error) =>
        error switch
        {
            ErrorCode.None => UnknownReason.None,
            ErrorCode.UnsupportedVersion => UnknownReason.NotSupported,
            ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed =>
                UnknownReason.NoPermission,
            ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId => UnknownReason.NotFound,
            ErrorCode.LeaderNotAvailable or ErrorCode.NotLeaderOrFollower or ErrorCode.OffsetNotAvailable => UnknownReason.NoLeader,
            _ => error.IsRetriable() ? UnknownReason.NoResponse : UnknownReason.Failed,
        };
}
