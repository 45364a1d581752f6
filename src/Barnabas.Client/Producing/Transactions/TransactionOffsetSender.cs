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
        KeyValuePair<TopicPartition, long>[] offsets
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
        var failure = await SendRequestAsync<TxnOffsetCommitResponse>(
                sender,
                new RequestTarget.Coordinator(CoordinatorKind.Group, group.GroupId),
                manager.IsImplicit ? LastVersionWithTopicNames : LastVersionWithAddOffsets,
                GetFirstError,
                request
            )
            .ConfigureAwait(false);
        return failure is null ? null : manager.Explain(failure);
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
