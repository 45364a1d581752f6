using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>Returns the end offset of a leader epoch, which consumers and followers use to detect log divergence.</summary>
internal sealed class OffsetForLeaderEpochHandler(PartitionFinder partitions)
    : MessageHandler<OffsetForLeaderEpochRequest>(ApiKey.OffsetForLeaderEpoch)
{
    private const int DebuggingId = -2;

    /// <inheritdoc/>
    protected override void Handle(Request request, OffsetForLeaderEpochRequest message)
    {
        if (message.ReplicaId >= 0)
        {
            request.ExemptIfBroker();
        }

        var response = new OffsetForLeaderEpochResponse();
        foreach (var topic in message.Topics)
        {
            var results = new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult { Topic = topic.Topic };
            foreach (var requested in topic.Partitions)
            {
                results.Partitions.Add(GetEpochEndOffset(topic.Topic, requested, message.ReplicaId == DebuggingId));
            }

            response.Topics.Add(results);
        }

        request.Complete(response);
    }

    private OffsetForLeaderEpochResponse.EpochEndOffset GetEpochEndOffset(
        string topic,
        OffsetForLeaderEpochRequest.OffsetForLeaderPartition requested,
        bool isDebugging
    )
    {
        var result = new OffsetForLeaderEpochResponse.EpochEndOffset { Partition = requested.Partition };
        result.ErrorCode = isDebugging
            ? partitions.Find(topic, requested.Partition, requested.CurrentLeaderEpoch, out var replica)
            : partitions.FindLeader(topic, requested.Partition, requested.CurrentLeaderEpoch, out replica);
        if (result.ErrorCode == ErrorCode.None)
        {
            var view = replica.View;
            (result.LeaderEpoch, result.EndOffset) = view.Epochs.GetEndOffset(requested.LeaderEpoch, view.LogEndOffset);
        }

        return result;
    }
}
