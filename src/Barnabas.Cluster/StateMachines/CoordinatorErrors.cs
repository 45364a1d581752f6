using Barnabas.Base;

namespace Barnabas.Cluster.StateMachines;

/// <summary>Maps a coordinator's log append errors to client errors. Stateless.</summary>
public static class CoordinatorErrors
{
    public static ErrorCode FromLogError(ErrorCode error) =>
        error switch
        {
            ErrorCode.UnknownTopicOrPartition
            or ErrorCode.NotEnoughReplicas
            or ErrorCode.NotEnoughReplicasAfterAppend
            or ErrorCode.RequestTimedOut => ErrorCode.CoordinatorNotAvailable,
            ErrorCode.NotLeaderOrFollower or ErrorCode.KafkaStorageError => ErrorCode.NotCoordinator,
            ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidFetchSize => ErrorCode.UnknownServerError,
            _ => error,
        };
}
