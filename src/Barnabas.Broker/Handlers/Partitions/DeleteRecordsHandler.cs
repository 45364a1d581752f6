using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Broker.Replication;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>
/// Advances the log start offsets of partitions, and responds when every live follower has advanced its log start offset too. If a
/// partition is listed twice, the last entry wins.
/// </summary>
internal sealed class DeleteRecordsHandler(PartitionFinder partitions) : MessageHandler<DeleteRecordsRequest>(ApiKey.DeleteRecords)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DeleteRecordsRequest message)
    {
        var response = new DeleteRecordsResponse();
        var fanOut = new ShardFanOut(() => request.Complete(response));
        foreach (var topic in message.Topics.GroupBy(t => t.Name, StringComparer.Ordinal))
        {
            var results = new DeleteRecordsResponse.DeleteRecordsTopicResult { Name = topic.Key };
            foreach (
                var requested in topic.SelectMany(t => t.Partitions).GroupBy(p => p.PartitionIndex).Select(duplicates => duplicates.Last())
            )
            {
                var result = new DeleteRecordsResponse.DeleteRecordsPartitionResult
                {
                    PartitionIndex = requested.PartitionIndex,
                    LowWatermark = -1,
                };
                results.Partitions.Add(result);
                result.ErrorCode = Find(topic.Key, requested.PartitionIndex, out var replica);
                if (result.ErrorCode == ErrorCode.None)
                {
                    fanOut.Run(
                        replica,
                        complete =>
                            replica.DeleteRecords(
                                requested.Offset,
                                () => partitions.GetLiveFollowers(replica),
                                message.TimeoutMs,
                                (error, start) =>
                                {
                                    result.ErrorCode = error;
                                    result.LowWatermark = start;
                                    complete();
                                }
                            ),
                        failed: () => result.ErrorCode = ErrorCode.KafkaStorageError
                    );
                }
            }

            if (results.Partitions.Count > 0)
            {
                response.Topics.Add(results);
            }
        }

        fanOut.End();
    }

    private ErrorCode Find(string topic, int partition, out Replica replica)
    {
        var error = partitions.FindLeader(topic, partition, PartitionFinder.AnyEpoch, out replica);
        return error != ErrorCode.UnknownTopicOrPartition && TopicNames.IsInternal(topic) ? ErrorCode.InvalidTopicException : error;
    }
}
