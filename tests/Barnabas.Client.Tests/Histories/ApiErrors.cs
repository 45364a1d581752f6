using Barnabas.Base;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using static Barnabas.Base.ErrorCode;

namespace Barnabas.Client.Tests.Histories;

/// <summary>The error codes of each API that producers and consumers use, and where a broker puts them in a response. Stateless.</summary>
internal static class ApiErrors
{
    // csharpier-ignore
    public static IReadOnlyDictionary<ApiKey, ErrorCode[]> ByApi { get; } = new Dictionary<ApiKey, ErrorCode[]>
    {
        [ApiKey.Produce] =
        [
            NotLeaderOrFollower, UnknownTopicOrPartition, KafkaStorageError, TopicAuthorizationFailed, UnknownServerError,
            CorruptMessage, LeaderNotAvailable, RequestTimedOut, MessageTooLarge, NetworkException, RecordListTooLarge,
            NotEnoughReplicas, NotEnoughReplicasAfterAppend, InvalidRequiredAcks, InvalidTopicException, InvalidTimestamp,
            ClusterAuthorizationFailed, UnsupportedForMessageFormat, OutOfOrderSequenceNumber, DuplicateSequenceNumber,
            InvalidProducerEpoch, UnknownProducerId, InvalidRecord, UnsupportedCompressionType, InvalidTxnState,
            InvalidProducerIdMapping, TransactionalIdAuthorizationFailed, ConcurrentTransactions, TransactionAbortable,
        ],
        [ApiKey.Fetch] =
        [
            NotLeaderOrFollower, UnknownTopicOrPartition, KafkaStorageError, TopicAuthorizationFailed, UnknownServerError,
            OffsetOutOfRange, CorruptMessage, ReplicaNotAvailable, FencedLeaderEpoch, UnknownLeaderEpoch, OffsetNotAvailable,
            UnknownTopicId, InconsistentTopicId, UnsupportedCompressionType, FetchSessionIdNotFound, InvalidFetchSessionEpoch,
            FetchSessionTopicIdError,
        ],
        [ApiKey.ListOffsets] =
        [
            NotLeaderOrFollower, UnknownTopicOrPartition, KafkaStorageError, TopicAuthorizationFailed, UnknownServerError,
            LeaderNotAvailable, ReplicaNotAvailable, FencedLeaderEpoch, UnknownLeaderEpoch, OffsetNotAvailable, RequestTimedOut,
        ],
        [ApiKey.Metadata] =
        [
            UnknownTopicOrPartition, LeaderNotAvailable, InvalidTopicException, TopicAuthorizationFailed, RebootstrapRequired,
        ],
        [ApiKey.FindCoordinator] =
        [
            CoordinatorNotAvailable, GroupAuthorizationFailed, TransactionalIdAuthorizationFailed, InvalidRequest,
        ],
        [ApiKey.JoinGroup] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, GroupAuthorizationFailed,
            UnknownMemberId, RebalanceInProgress, InconsistentGroupProtocol, InvalidSessionTimeout, InvalidGroupId,
            GroupMaxSizeReached, FencedInstanceId,
        ],
        [ApiKey.SyncGroup] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, GroupAuthorizationFailed,
            UnknownMemberId, RebalanceInProgress, IllegalGeneration, InconsistentGroupProtocol, FencedInstanceId,
        ],
        [ApiKey.Heartbeat] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, GroupAuthorizationFailed,
            UnknownMemberId, RebalanceInProgress, IllegalGeneration, FencedInstanceId,
        ],
        [ApiKey.LeaveGroup] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, GroupAuthorizationFailed,
            UnknownMemberId,
        ],
        [ApiKey.ConsumerGroupHeartbeat] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, GroupAuthorizationFailed,
            TopicAuthorizationFailed, UnknownMemberId, FencedMemberEpoch, InvalidRequest, UnsupportedAssignor, UnreleasedInstanceId,
            GroupMaxSizeReached, GroupIdNotFound, InvalidRegularExpression,
        ],
        [ApiKey.OffsetCommit] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, GroupAuthorizationFailed,
            TopicAuthorizationFailed, UnknownMemberId, RebalanceInProgress, IllegalGeneration, StaleMemberEpoch, FencedInstanceId,
            GroupIdNotFound, UnknownTopicOrPartition, OffsetMetadataTooLarge, InvalidCommitOffsetSize, RequestTimedOut,
        ],
        [ApiKey.OffsetFetch] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, GroupAuthorizationFailed,
            UnknownMemberId, StaleMemberEpoch, TopicAuthorizationFailed, UnknownTopicOrPartition, UnstableOffsetCommit,
        ],
        [ApiKey.InitProducerId] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, ConcurrentTransactions,
            InvalidProducerEpoch, ProducerFenced, InvalidTransactionTimeout, TransactionalIdAuthorizationFailed,
            ClusterAuthorizationFailed,
        ],
        [ApiKey.AddPartitionsToTxn] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, ConcurrentTransactions,
            InvalidProducerEpoch, ProducerFenced, InvalidProducerIdMapping, InvalidTxnState, TransactionalIdAuthorizationFailed,
            TransactionAbortable, TopicAuthorizationFailed, UnknownTopicOrPartition, OperationNotAttempted,
        ],
        [ApiKey.AddOffsetsToTxn] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, ConcurrentTransactions,
            InvalidProducerEpoch, ProducerFenced, InvalidProducerIdMapping, InvalidTxnState, TransactionalIdAuthorizationFailed,
            TransactionAbortable, GroupAuthorizationFailed,
        ],
        [ApiKey.TxnOffsetCommit] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, ConcurrentTransactions,
            InvalidProducerEpoch, ProducerFenced, InvalidProducerIdMapping, InvalidTxnState, TransactionalIdAuthorizationFailed,
            TransactionAbortable, GroupAuthorizationFailed, TopicAuthorizationFailed, UnknownTopicOrPartition, UnknownMemberId,
            IllegalGeneration, FencedInstanceId, RebalanceInProgress, OffsetMetadataTooLarge, InvalidCommitOffsetSize, RequestTimedOut,
        ],
        [ApiKey.EndTxn] =
        [
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator, UnknownServerError, ConcurrentTransactions,
            InvalidProducerEpoch, ProducerFenced, InvalidProducerIdMapping, InvalidTxnState, TransactionalIdAuthorizationFailed,
            TransactionAbortable, RequestTimedOut,
        ],
    };

    /// <summary>
    /// Responds with an error. With <paramref name="isLate"/>, the request takes effect first if the error can follow a write.
    /// </summary>
    public static void Inject(ProxyExchange exchange, ErrorCode error, bool isLate)
    {
        switch (exchange.Api, error)
        {
            case (ApiKey.Produce, DuplicateSequenceNumber):
                exchange.EditResponse<ProduceResponse>(response =>
                    response
                        .Responses.SelectMany(topic => topic.PartitionResponses)
                        .Where(partition => partition.ErrorCode == None)
                        .ToList()
                        .ForEach(partition => (partition.ErrorCode, partition.BaseOffset) = (error, -1))
                );
                break;
            case (ApiKey.Fetch, not (FetchSessionIdNotFound or InvalidFetchSessionEpoch or FetchSessionTopicIdError)):
                exchange.EditResponse<FetchResponse>(response =>
                    response.Responses.ForEach(topic =>
                        topic.Partitions = topic.Partitions.ConvertAll(partition => new FetchResponse.PartitionData
                        {
                            PartitionIndex = partition.PartitionIndex,
                            ErrorCode = error,
                            HighWatermark = -1,
                            Records = [],
                        })
                    )
                );
                break;
            case (ApiKey.Metadata, _):
                exchange.EditResponse<MetadataResponse>(response =>
                {
                    response.ErrorCode = error == RebootstrapRequired ? error : None;
                    response
                        .Topics.FindAll(_ => error != RebootstrapRequired)
                        .ForEach(topic => (topic.ErrorCode, topic.Partitions) = (error, []));
                });
                break;
            case (ApiKey.OffsetFetch, TopicAuthorizationFailed or UnknownTopicOrPartition or UnstableOffsetCommit):
                exchange.EditResponse<OffsetFetchResponse>(response =>
                {
                    response
                        .Topics.SelectMany(topic => topic.Partitions)
                        .ToList()
                        .ForEach(partition => (partition.ErrorCode, partition.CommittedOffset) = (error, -1));
                    response
                        .Groups.SelectMany(group => group.Topics)
                        .SelectMany(topic => topic.Partitions)
                        .ToList()
                        .ForEach(partition => (partition.ErrorCode, partition.CommittedOffset) = (error, -1));
                });
                break;
            default:
                if (
                    isLate
                    && error
                        is RequestTimedOut
                            or NotEnoughReplicasAfterAppend
                            or NotLeaderOrFollower
                            or KafkaStorageError
                            or CoordinatorNotAvailable
                            or NotCoordinator
                            or UnknownServerError
                )
                {
                    exchange.Forward();
                }

                exchange.Fail(error);
                break;
        }
    }
}
