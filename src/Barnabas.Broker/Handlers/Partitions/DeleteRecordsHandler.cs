using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>
/// Advances log start offsets in the turns of their shards, and responds when every live replica has followed. If a partition is listed
/// twice, the last entry wins.
/// </summary>
internal sealed class DeleteRecordsHandler(PartitionFinder partitions) : MessageHandler<DeleteRecordsRequest>(ApiKey.DeleteRecords)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DeleteRecordsRequest message)
    {
        var response = new DeleteRecordsResponse();
        var round = new ShardRound(() => request.Complete(response));
        foreach (var topic in message.Topics.GroupBy(t => t.Name, StringComparer.Ordinal))
        {
            var answers = new DeleteRecordsResponse.DeleteRecordsTopicResult { Name = topic.Key };
            foreach (var asked in topic.SelectMany(t => t.Partitions).GroupBy(p => p.PartitionIndex).Select(same => same.Last()))
            {
                var answer = new DeleteRecordsResponse.DeleteRecordsPartitionResult
                {
                    PartitionIndex = asked.PartitionIndex,
                    LowWatermark = -1,
                };
                answers.Partitions.Add(answer);
                answer.ErrorCode = Find(topic.Key, asked.PartitionIndex, out var replica);
                if (answer.ErrorCode == ErrorCode.None)
                {
                    round.Run(replica, ended => replica.DeleteRecords(
                        asked.Offset, () => partitions.OthersAlive(replica), message.TimeoutMs, (error, start) =>
                        {
                            (answer.ErrorCode, answer.LowWatermark) = (error, start);
                            ended();
                        }));
                }
            }

            if (answers.Partitions.Count > 0)
            {
                response.Topics.Add(answers);
            }
        }

        round.End();
    }

    private ErrorCode Find(string topic, int partition, out Replica replica)
    {
        var error = partitions.FindLeader(topic, partition, PartitionFinder.AnyEpoch, out replica);
        return error != ErrorCode.UnknownTopicOrPartition && TopicNames.IsInternal(topic) ? ErrorCode.InvalidTopicException : error;
    }
}
