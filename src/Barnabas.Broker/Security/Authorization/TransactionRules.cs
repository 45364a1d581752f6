using Barnabas.Base;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules for idempotent and transactional producers. Stateless.</summary>
internal static class TransactionRules
{
    private const ErrorCode ForbiddenId = ErrorCode.TransactionalIdAuthorizationFailed,
        ForbiddenTopic = ErrorCode.TopicAuthorizationFailed;

    // From this version on, only brokers send AddPartitionsToTxn, and one request covers several transactions.
    private const short FirstBrokerOnlyAddVersion = 4;

    /// <summary>
    /// A transactional producer requires Write on its transactional ID. An idempotent producer requires Write on any topic, or
    /// IdempotentWrite on the cluster.
    /// </summary>
    public static RequestAuthorization InitProducerId(Permissions permissions, InitProducerIdRequest request)
    {
        var error = AuthorizeProducer(permissions, request);
        return error == ErrorCode.None
            ? RequestAuthorization.Allowed
            : RequestAuthorization.Denied(
                new InitProducerIdResponse
                {
                    ErrorCode = error,
                    ProducerId = -1,
                    ProducerEpoch = -1,
                }
            );
    }

    /// <summary>If one partition is unauthorized, no partition is added to the transaction.</summary>
    public static RequestAuthorization AddPartitions(Permissions permissions, AddPartitionsToTxnRequest request, short version)
    {
        if (version >= FirstBrokerOnlyAddVersion)
        {
            return permissions.Authorize(AclOperationCode.ClusterAction)
                ? RequestAuthorization.Allowed
                : RequestAuthorization.Denied(new AddPartitionsToTxnResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed });
        }

        if (!permissions.Authorize(AclOperationCode.Write, ResourceKind.TransactionalId, request.V3AndBelowTransactionalId))
        {
            return RequestAuthorization.Denied(CreateResponse(request, (_, _) => ForbiddenId));
        }

        var denied = request
            .V3AndBelowTopics.Select(topic => topic.Name)
            .Where(topic => !permissions.Authorize(AclOperationCode.Write, ResourceKind.Topic, topic))
            .ToHashSet(StringComparer.Ordinal);
        var topics = permissions.Image.Topics;
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.Denied(CreateResponse(request, (topic, partition) => denied.Contains(topic) ? ForbiddenTopic
                    : topics.Find(topic)?.Find(partition) is null ? ErrorCode.UnknownTopicOrPartition
                    : ErrorCode.OperationNotAttempted));
    }

    public static RequestAuthorization AddOffsets(Permissions permissions, AddOffsetsToTxnRequest request)
    {
        var error = AuthorizeCommit(permissions, request.TransactionalId, request.GroupId);
        return error == ErrorCode.None
            ? RequestAuthorization.Allowed
            : RequestAuthorization.Denied(new AddOffsetsToTxnResponse { ErrorCode = error });
    }

    public static RequestAuthorization End(Permissions permissions, EndTxnRequest request) =>
        permissions.Authorize(AclOperationCode.Write, ResourceKind.TransactionalId, request.TransactionalId)
            ? RequestAuthorization.Allowed
            : RequestAuthorization.Denied(new EndTxnResponse { ErrorCode = ForbiddenId });

    public static RequestAuthorization CommitOffsets(Permissions permissions, TxnOffsetCommitRequest request)
    {
        var error = AuthorizeCommit(permissions, request.TransactionalId, request.GroupId);
        if (error != ErrorCode.None)
        {
            return RequestAuthorization.Denied(
                new TxnOffsetCommitResponse { Topics = request.Topics.ConvertAll(topic => CreateTopicError(topic, error)) }
            );
        }

        var denied = GroupOffsetRules.RemoveDenied(permissions, AclOperationCode.Read, request.Topics, topic =>
            GroupOffsetRules.GetTopicName(permissions.Image, topic.Name, topic.TopicId)
        );
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<TxnOffsetCommitResponse>(response =>
                response.Topics.AddRange(denied.ConvertAll(topic => CreateTopicError(topic, ForbiddenTopic)))
            );
    }

    /// <summary>Markers are written by coordinators (ClusterAction) and by operators who abort hanging transactions (Alter).</summary>
    public static RequestAuthorization WriteMarkers(Permissions permissions, WriteTxnMarkersRequest request) =>
        permissions.IsAllowed(AclOperationCode.Alter) || permissions.Authorize(AclOperationCode.ClusterAction)
            ? RequestAuthorization.Allowed
            : RequestAuthorization.Denied(
                new WriteTxnMarkersResponse
                {
                    Markers = request.Markers.ConvertAll(marker => new WriteTxnMarkersResponse.WritableTxnMarkerResult
                    {
                        ProducerId = marker.ProducerId,
                        Topics = marker.Topics.ConvertAll(topic => new WriteTxnMarkersResponse.WritableTxnMarkerTopicResult
                        {
                            Name = topic.Name,
                            Partitions = topic.PartitionIndexes.ConvertAll(
                                partition => new WriteTxnMarkersResponse.WritableTxnMarkerPartitionResult
                                {
                                    PartitionIndex = partition,
                                    ErrorCode = ErrorCode.ClusterAuthorizationFailed,
                                }
                            ),
                        }),
                    }),
                }
            );

    /// <summary>The response includes only those topics of a transaction that the principal may describe.</summary>
    public static RequestAuthorization Describe(Permissions permissions, DescribeTransactionsRequest request)
    {
        var denied = Denials.RemoveDenied(request.TransactionalIds, id =>
            permissions.Authorize(AclOperationCode.Describe, ResourceKind.TransactionalId, id)
        );
        return RequestAuthorization.WithAmendment<DescribeTransactionsResponse>(response =>
        {
            response.TransactionStates.ForEach(state =>
                state.Topics.RemoveAll(topic => !permissions.IsAllowed(AclOperationCode.Describe, ResourceKind.Topic, topic.Topic))
            );
            response.TransactionStates.AddRange(
                denied.ConvertAll(id => new DescribeTransactionsResponse.TransactionStateData
                {
                    TransactionalId = id,
                    ErrorCode = ForbiddenId,
                })
            );
        });
    }

    public static RequestAuthorization List(Permissions permissions, ListTransactionsRequest request) =>
        RequestAuthorization.WithAmendment<ListTransactionsResponse>(response =>
            response.TransactionStates.RemoveAll(state =>
                !permissions.IsAllowed(AclOperationCode.Describe, ResourceKind.TransactionalId, state.TransactionalId)
            )
        );

    private static ErrorCode AuthorizeCommit(Permissions permissions, string transactionalId, string group) =>
        !permissions.Authorize(AclOperationCode.Write, ResourceKind.TransactionalId, transactionalId) ? ForbiddenId
        : !permissions.Authorize(AclOperationCode.Read, ResourceKind.Group, group) ? ErrorCode.GroupAuthorizationFailed
        : ErrorCode.None;

    private static AddPartitionsToTxnResponse CreateResponse(
        AddPartitionsToTxnRequest request,
        Func<string, int, ErrorCode> getErrorCode
    ) =>
        new()
        {
            ResultsByTopicV3AndBelow =
            [
                .. request.V3AndBelowTopics.Select(topic => new AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult
                {
                    Name = topic.Name,
                    ResultsByPartition = topic.Partitions.ConvertAll(
                        partition => new AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult
                        {
                            PartitionIndex = partition,
                            PartitionErrorCode = getErrorCode(topic.Name, partition),
                        }
                    ),
                }),
            ],
        };

    private static TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic CreateTopicError(
        TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic topic,
        ErrorCode error
    ) =>
        new()
        {
            Name = topic.Name,
            TopicId = topic.TopicId,
            Partitions = topic.Partitions.ConvertAll(partition => new TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition
            {
                PartitionIndex = partition.PartitionIndex,
                ErrorCode = error,
            }),
        };

    private static ErrorCode AuthorizeProducer(Permissions permissions, InitProducerIdRequest request)
    {
        if (request.TransactionalId is { } id)
        {
            return permissions.Authorize(AclOperationCode.Write, ResourceKind.TransactionalId, id) ? ErrorCode.None : ForbiddenId;
        }

        return
            permissions.IsAllowedOnAny(AclOperationCode.Write, ResourceKind.Topic)
            || permissions.Authorize(AclOperationCode.IdempotentWrite)
            ? ErrorCode.None
            : ErrorCode.ClusterAuthorizationFailed;
    }
}
