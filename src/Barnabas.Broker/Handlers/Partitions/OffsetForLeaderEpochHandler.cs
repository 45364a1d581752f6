using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Reading;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>Returns the end offset of a leader epoch, which consumers and followers use to detect log divergence.</summary>
/// <param name="partitions">Finds the local replicas.</param>
/// <param name="mayBeReplaced">Returns the value of <see cref="Fetching.FetchContext.MayBeReplaced"/>.</param>
internal sealed class OffsetForLeaderEpochHandler(PartitionFinder partitions, Func<bool> mayBeReplaced)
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
                results.Partitions.Add(GetEpochEndOffset(topic.Topic, requested, message.ReplicaId));
            }

            response.Topics.Add(results);
        }

        request.Complete(response);
    }

    private OffsetForLeaderEpochResponse.EpochEndOffset GetEpochEndOffset(
        string topic,
        OffsetForLeaderEpochRequest.OffsetForLeaderPartition requested,
        int replicaId
    )
    {
        var result = new OffsetForLeaderEpochResponse.EpochEndOffset { Partition = requested.Partition };
        result.ErrorCode =
            replicaId == DebuggingId
                ? partitions.Find(topic, requested.Partition, requested.CurrentLeaderEpoch, out var replica)
                : partitions.FindLeader(topic, requested.Partition, requested.CurrentLeaderEpoch, out replica);

        // librdkafka resets a position whose epoch the leader does not know.
        if (
            result.ErrorCode == ErrorCode.None
            && replicaId < 0
            && mayBeReplaced()
            && PartitionReader.MayBeFromSuccessor(replica, requested.LeaderEpoch)
        )
        {
            result.ErrorCode = ErrorCode.NotLeaderOrFollower;
        }

        if (result.ErrorCode == ErrorCode.None)
        {
            var view = replica.View;
            (result.LeaderEpoch, result.EndOffset) = view.Epochs.GetEndOffset(requested.LeaderEpoch, view.LogEndOffset);
        }

        return result;
    }
}
