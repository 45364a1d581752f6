using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Operations.Statistics;

/// <summary>Sends ListOffsets to one broker, and does not retry failed partitions, which would delay the others. Stateless.</summary>
internal static class LeaderOffsets
{
    public static async Task<Dictionary<TopicPartition, (ErrorCode Error, long Offset)>> ListAsync(
        AdminCalls calls,
        int leader,
        IEnumerable<TopicPartition> partitions,
        long timestamp,
        bool readsCommitted,
        Deadline deadline
    )
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            IsolationLevel = (sbyte)(readsCommitted ? 1 : 0),
            TimeoutMs = calls.BrokerTimeoutMs,
            Topics =
            [
                .. partitions
                    .Distinct()
                    .GroupBy(partition => partition.Topic)
                    .Select(topic => new ListOffsetsRequest.ListOffsetsTopic
                    {
                        Name = topic.Key,
                        Partitions =
                        [
                            .. topic.Select(each => new ListOffsetsRequest.ListOffsetsPartition
                            {
                                PartitionIndex = each.Partition,
                                Timestamp = timestamp,
                            }),
                        ],
                    }),
            ],
        };
        var response = await calls
            .SendAsync<ListOffsetsResponse>(new RequestTarget.Node(leader), request, _ => ErrorCode.None, deadline)
            .ConfigureAwait(false);
        var offsets = new Dictionary<TopicPartition, (ErrorCode Error, long Offset)>();
        foreach (var topic in response.Topics)
        {
            topic.Partitions.ForEach(each => offsets[new TopicPartition(topic.Name, each.PartitionIndex)] = (each.ErrorCode, each.Offset));
        }

        return offsets;
    }
}
