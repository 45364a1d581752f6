using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Producing.Transactions;

/// <summary>Commits a consumer's offsets as part of a transaction. Stateless.</summary>
internal static class OffsetSender
{
    private const short VersionOfNames = 5, LastVersionThatWasTold = 4;

    /// <summary>Sends AddOffsetsToTxn below transaction version 2, then TxnOffsetCommit to the group coordinator.</summary>
    public static async Task<CallFault?> SendAsync(
        Sender sender, TransactionManager manager, ConsumerGroup group, KeyValuePair<TopicPartition, long>[] offsets)
    {
        var (producerId, epoch) = (sender.Identity.ProducerId, sender.Identity.Epoch);
        if (!manager.IsImplicit)
        {
            var told = await Ask<AddOffsetsToTxnResponse>(
                sender, manager.Coordinator, short.MaxValue, response => response.ErrorCode,
                new AddOffsetsToTxnRequest { TransactionalId = manager.Id, ProducerId = producerId, ProducerEpoch = epoch, GroupId = group.GroupId })
                .ConfigureAwait(false);
            if (told is not null)
            {
                return manager.Explain(told);
            }
        }

        var request = new TxnOffsetCommitRequest
        {
            TransactionalId = manager.Id, ProducerId = producerId, ProducerEpoch = epoch, GroupId = group.GroupId,
            GenerationIdOrMemberEpoch = group.Generation, MemberId = group.MemberId, GroupInstanceId = group.InstanceId,
            Topics =
            [
                .. offsets.GroupBy(offset => offset.Key.Topic).Select(topic => new TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic
                {
                    Name = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(offset => new TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition
                        {
                            PartitionIndex = offset.Key.Partition, CommittedOffset = offset.Value, CommittedMetadata = "",
                        }),
                    ],
                }),
            ],
        };
        var fault = await Ask<TxnOffsetCommitResponse>(
            sender, new Target.Coordinator(CoordinatorKind.Group, group.GroupId), manager.IsImplicit ? VersionOfNames : LastVersionThatWasTold,
            Worst, request).ConfigureAwait(false);
        return fault is null ? null : manager.Explain(fault);
    }

    private static ErrorCode Worst(TxnOffsetCommitResponse response) =>
        (response.Topics ?? []).SelectMany(topic => topic.Partitions ?? []).Select(partition => partition.ErrorCode)
            .FirstOrDefault(error => error != ErrorCode.None);

    private static Task<CallFault?> Ask<TResponse>(
        Sender sender, Target target, short highestVersion, Func<TResponse, ErrorCode> judge, IMessage request)
        where TResponse : class, IMessage<TResponse>
    {
        var answered = new TaskCompletionSource<CallFault?>(TaskCreationOptions.RunContinuationsAsynchronously);
        sender.Core.Run(() => new Ask<TResponse>
        {
            Target = target, HighestVersion = highestVersion, Request = _ => request, Judge = judge, Done = (_, fault) => answered.SetResult(fault),
        }.Start(sender.Core, sender.Settings.MaxBlockMs));
        return answered.Task;
    }
}
