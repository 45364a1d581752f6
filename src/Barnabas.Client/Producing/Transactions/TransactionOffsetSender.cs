using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Producing.Transactions;

/// <summary>Commits a consumer's offsets as part of a transaction. Stateless.</summary>
internal static class TransactionOffsetSender
{
    private const short LastVersionWithTopicNames = 5,
        LastVersionWithAddOffsets = 4;

    /// <summary>Sends TxnOffsetCommit to the group coordinator. Below transaction version 2, sends AddOffsetsToTxn first.</summary>
    public static async Task<CallFailure?> SendAsync(
        BatchSender sender,
        TransactionManager manager,
        ConsumerGroup group,
        KeyValuePair<TopicPartition, long>[] offsets,
        (string Name, Uuid Id)[] topics
    )
    {
        var producerId = sender.Identity.ProducerId;
        var epoch = sender.Identity.Epoch;
        if (!manager.IsImplicit)
        {
            var addFailure = await SendRequestAsync<AddOffsetsToTxnResponse>(
                    sender,
                    manager.Coordinator,
                    short.MaxValue,
                    response => response.ErrorCode,
                    new AddOffsetsToTxnRequest
                    {
                        TransactionalId = manager.Id,
                        ProducerId = producerId,
                        ProducerEpoch = epoch,
                        GroupId = group.GroupId,
                    }
                )
                .ConfigureAwait(false);
            if (addFailure is not null)
            {
                return manager.Explain(addFailure);
            }
        }

        var request = new TxnOffsetCommitRequest
        {
            TransactionalId = manager.Id,
            ProducerId = producerId,
            ProducerEpoch = epoch,
            GroupId = group.GroupId,
            GenerationIdOrMemberEpoch = group.Generation,
            MemberId = group.MemberId,
            GroupInstanceId = group.InstanceId,
            Topics =
            [
                .. offsets
                    .GroupBy(offset => offset.Key.Topic)
                    .Select(topic => new TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic
                    {
                        Name = topic.Key,
                        TopicId = Array.FindAll(topics, known => known.Name == topic.Key) is [var only] ? only.Id : Uuid.Zero,
                        Partitions =
                        [
                            .. topic.Select(offset => new TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition
                            {
                                PartitionIndex = offset.Key.Partition,
                                CommittedOffset = offset.Value,
                                CommittedMetadata = "",
                            }),
                        ],
                    }),
            ],
        };
        var failure = await CommitAsync(sender, request, manager.IsImplicit, topics).ConfigureAwait(false);
        return failure is null ? null : manager.Explain(failure);
    }

    /// <summary>Commits by topic ID if possible. Otherwise, commits by name, and then verifies the IDs.</summary>
    private static async Task<CallFailure?> CommitAsync(
        BatchSender sender,
        TxnOffsetCommitRequest request,
        bool isImplicit,
        (string Name, Uuid Id)[] topics
    )
    {
        var coordinator = new RequestTarget.Coordinator(CoordinatorKind.Group, request.GroupId);
        var nameVersion = isImplicit ? LastVersionWithTopicNames : LastVersionWithAddOffsets;
        var maxVersion = isImplicit && request.Topics.TrueForAll(topic => topic.TopicId != Uuid.Zero) ? short.MaxValue : nameVersion;
        var (isById, isIdUnknown) = (false, false);
        var failure = await SendRequestAsync<TxnOffsetCommitResponse>(sender, coordinator, maxVersion, Inspect, request)
            .ConfigureAwait(false);
        if (isIdUnknown)
        {
            // The error does not distinguish a recreated topic from one that the coordinator does not know yet.
            failure = await SendRequestAsync<TxnOffsetCommitResponse>(sender, coordinator, nameVersion, Inspect, request)
                .ConfigureAwait(false);
        }

        return failure
            ?? (isById || topics.Length == 0 ? null : await VerifyTopicsAsync(sender, coordinator, topics).ConfigureAwait(false));

        ErrorCode Inspect(TxnOffsetCommitResponse response)
        {
            var error = GetFirstError(response);
            isById = response.Topics is [var first, ..] && first.TopicId != Uuid.Zero;
            isIdUnknown = isById && error == ErrorCode.UnknownTopicId;

            // Applications catch ILLEGAL_GENERATION, which the versions with topic IDs split into three errors.
            var isOutdated = isById && error is ErrorCode.StaleMemberEpoch or ErrorCode.GroupIdNotFound;
            return isIdUnknown ? ErrorCode.None
                : isOutdated ? ErrorCode.IllegalGeneration
                : error;
        }
    }

    private static Task<CallFailure?> VerifyTopicsAsync(BatchSender sender, RequestTarget coordinator, (string Name, Uuid Id)[] topics)
    {
        var completion = new TaskCompletionSource<CallFailure?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var check = TopicIdCheck.Create(coordinator, topics, (recreated, failure) =>
            completion.SetResult(
                recreated.Count == 0
                    ? failure
                    : new CallFailure(
                        ErrorCode.TransactionAbortable,
                        $"Cannot commit the offsets of {recreated.First().Name}: the topic was deleted and created again. "
                            + "Abort the transaction and continue reading"
                    )
            )
        );
        sender.Core.Run(() => check.Start(sender.Core, sender.Settings.MaxBlockMs));
        return completion.Task;
    }

    private static ErrorCode GetFirstError(TxnOffsetCommitResponse response) =>
        (response.Topics ?? [])
            .SelectMany(topic => topic.Partitions ?? [])
            .Select(partition => partition.ErrorCode)
            .FirstOrDefault(error => error != ErrorCode.None);

    private static Task<CallFailure?> SendRequestAsync<TResponse>(
        BatchSender sender,
        RequestTarget target,
        short maxVersion,
        Func<TResponse, ErrorCode> getError,
        IMessage request
    )
        where TResponse : class, IMessage<TResponse>
    {
        var completion = new TaskCompletionSource<CallFailure?>(TaskCreationOptions.RunContinuationsAsynchronously);
        sender.Core.Run(() =>
            new RetryingRequest<TResponse>
            {
                Target = target,
                MaxVersion = maxVersion,
                CreateRequest = _ => request,
                GetError = getError,
                OnCompleted = (_, failure) => completion.SetResult(failure),
            }.Start(sender.Core, sender.Settings.MaxBlockMs)
        );
        return completion.Task;
    }
}
