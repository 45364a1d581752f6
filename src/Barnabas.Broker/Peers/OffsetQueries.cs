using Barnabas.Messages;

namespace Barnabas.Broker.Peers;

/// <summary>Creates the ListOffsets requests that a broker sends as a consumer. Stateless.</summary>
internal static class OffsetQueries
{
    /// <summary>The leader does not validate this epoch.</summary>
    public const int AnyLeaderEpoch = -1;

    private const int ConsumerReplicaId = -1;

    /// <summary>Creates a request for the same timestamp in several partitions.</summary>
    public static ListOffsetsRequest Create(
        IEnumerable<(string Topic, int Partition, int LeaderEpoch)> partitions,
        long timestamp,
        sbyte isolationLevel = 0
    )
    {
        var topics = partitions
            .GroupBy(each => each.Topic)
            .Select(topic => new ListOffsetsRequest.ListOffsetsTopic
            {
                Name = topic.Key,
                Partitions =
                [
                    .. topic.Select(each => new ListOffsetsRequest.ListOffsetsPartition
                    {
                        PartitionIndex = each.Partition,
                        CurrentLeaderEpoch = each.LeaderEpoch,
                        Timestamp = timestamp,
                    }),
                ],
            });
        return new ListOffsetsRequest
        {
            ReplicaId = ConsumerReplicaId,
            IsolationLevel = isolationLevel,
            Topics = [.. topics],
        };
    }
}
