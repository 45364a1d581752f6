using Barnabas.Base;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules for idempotent and transactional producers. Stateless.</summary>
internal static class TransactionRules
{
    private const ErrorCode ForbiddenId = ErrorCode.TransactionalIdAuthorizationFailed, ForbiddenTopic = ErrorCode.TopicAuthorizationFailed;

    // From this version on, only brokers send the request, and it covers several transactions.
    private const short FirstAddOfBrokers = 4;

    /// <summary>Write on any topic is sufficient for an idempotent producer.</summary>
    public static Admission InitProducerId(Permissions who, InitProducerIdRequest asked)
    {
        var error = asked.TransactionalId is { } id
            ? who.May(AccessOperation.Write, ResourceKind.TransactionalId, id) ? ErrorCode.None : ForbiddenId
            : who.HasAny(AccessOperation.Write, ResourceKind.Topic) || who.May(AccessOperation.IdempotentWrite) ? ErrorCode.None
            : ErrorCode.ClusterAuthorizationFailed;
        return error == ErrorCode.None ? Admission.Whole
            : Admission.Refused(new InitProducerIdResponse { ErrorCode = error, ProducerId = -1, ProducerEpoch = -1 });
    }

    /// <summary>If one partition is unauthorized, no partition is added to the transaction.</summary>
    public static Admission AddPartitions(Permissions who, AddPartitionsToTxnRequest asked, short version)
    {
        if (version >= FirstAddOfBrokers)
        {
            return who.May(AccessOperation.ClusterAction) ? Admission.Whole
                : Admission.Refused(new AddPartitionsToTxnResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed });
        }

        if (!who.May(AccessOperation.Write, ResourceKind.TransactionalId, asked.V3AndBelowTransactionalId))
        {
            return Admission.Refused(Answer(asked, (_, _) => ForbiddenId));
        }

        var refused = asked.V3AndBelowTopics.Select(topic => topic.Name)
            .Where(topic => !who.May(AccessOperation.Write, ResourceKind.Topic, topic)).ToHashSet(StringComparer.Ordinal);
        var topics = who.Image.Topics;
        return refused.Count == 0 ? Admission.Whole : Admission.Refused(Answer(asked, (topic, partition) =>
            refused.Contains(topic) ? ForbiddenTopic
            : topics.Find(topic)?.Find(partition) is null ? ErrorCode.UnknownTopicOrPartition
            : ErrorCode.OperationNotAttempted));
    }

    public static Admission AddOffsets(Permissions who, AddOffsetsToTxnRequest asked)
    {
        var error = MayCommit(who, asked.TransactionalId, asked.GroupId);
        return error == ErrorCode.None ? Admission.Whole : Admission.Refused(new AddOffsetsToTxnResponse { ErrorCode = error });
    }

    public static Admission End(Permissions who, EndTxnRequest asked) =>
        who.May(AccessOperation.Write, ResourceKind.TransactionalId, asked.TransactionalId) ? Admission.Whole
            : Admission.Refused(new EndTxnResponse { ErrorCode = ForbiddenId });

    public static Admission CommitOffsets(Permissions who, TxnOffsetCommitRequest asked)
    {
        var error = MayCommit(who, asked.TransactionalId, asked.GroupId);
        if (error != ErrorCode.None)
        {
            return Admission.Refused(new TxnOffsetCommitResponse { Topics = asked.Topics.ConvertAll(topic => Refused(topic, error)) });
        }

        var refused = GroupOffsetRules.Take(
            who, AccessOperation.Read, asked.Topics, topic => GroupOffsetRules.NameOf(who.Image, topic.Name, topic.TopicId));
        return refused.Count == 0 ? Admission.Whole
            : Admission.With<TxnOffsetCommitResponse>(answer => answer.Topics.AddRange(refused.ConvertAll(topic => Refused(topic, ForbiddenTopic))));
    }

    /// <summary>Markers are written by coordinators (ClusterAction) and by operators who abort hanging transactions (Alter).</summary>
    public static Admission WriteMarkers(Permissions who, WriteTxnMarkersRequest asked) =>
        who.Has(AccessOperation.Alter) || who.May(AccessOperation.ClusterAction) ? Admission.Whole
            : Admission.Refused(new WriteTxnMarkersResponse
            {
                Markers = asked.Markers.ConvertAll(marker => new WriteTxnMarkersResponse.WritableTxnMarkerResult
                {
                    ProducerId = marker.ProducerId,
                    Topics = marker.Topics.ConvertAll(topic => new WriteTxnMarkersResponse.WritableTxnMarkerTopicResult
                    {
                        Name = topic.Name,
                        Partitions = topic.PartitionIndexes.ConvertAll(partition => new WriteTxnMarkersResponse.WritableTxnMarkerPartitionResult
                        {
                            PartitionIndex = partition, ErrorCode = ErrorCode.ClusterAuthorizationFailed,
                        }),
                    }),
                }),
            });

    /// <summary>The response includes only those topics of a transaction that the principal may describe.</summary>
    public static Admission Describe(Permissions who, DescribeTransactionsRequest asked)
    {
        var refused = Denials.Take(asked.TransactionalIds, id => who.May(AccessOperation.Describe, ResourceKind.TransactionalId, id));
        return Admission.With<DescribeTransactionsResponse>(answer =>
        {
            answer.TransactionStates.ForEach(state =>
                state.Topics.RemoveAll(topic => !who.Has(AccessOperation.Describe, ResourceKind.Topic, topic.Topic)));
            answer.TransactionStates.AddRange(refused.ConvertAll(id => new DescribeTransactionsResponse.TransactionStateData
            {
                TransactionalId = id, ErrorCode = ForbiddenId,
            }));
        });
    }

    public static Admission List(Permissions who, ListTransactionsRequest asked) => Admission.With<ListTransactionsResponse>(answer =>
        answer.TransactionStates.RemoveAll(state => !who.Has(AccessOperation.Describe, ResourceKind.TransactionalId, state.TransactionalId)));

    private static ErrorCode MayCommit(Permissions who, string transactionalId, string group) =>
        !who.May(AccessOperation.Write, ResourceKind.TransactionalId, transactionalId) ? ForbiddenId
        : !who.May(AccessOperation.Read, ResourceKind.Group, group) ? ErrorCode.GroupAuthorizationFailed
        : ErrorCode.None;

    private static AddPartitionsToTxnResponse Answer(AddPartitionsToTxnRequest asked, Func<string, int, ErrorCode> codeOf) => new()
    {
        ResultsByTopicV3AndBelow = [.. asked.V3AndBelowTopics.Select(topic => new AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult
        {
            Name = topic.Name,
            ResultsByPartition = topic.Partitions.ConvertAll(partition => new AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult
            {
                PartitionIndex = partition, PartitionErrorCode = codeOf(topic.Name, partition),
            }),
        })],
    };

    private static TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic Refused(
        TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic topic, ErrorCode error) => new()
    {
        Name = topic.Name,
        TopicId = topic.TopicId,
        Partitions = topic.Partitions.ConvertAll(partition =>
            new TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition { PartitionIndex = partition.PartitionIndex, ErrorCode = error }),
    };
}
