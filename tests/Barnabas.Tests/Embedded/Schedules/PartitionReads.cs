using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Embedded.Schedules;

/// <summary>Reads a partition from its leader without long polling, which a manual clock would never end. Stateless.</summary>
internal static class PartitionReads
{
    public static long GetOffset(this TestClient client, string topic, int partition, long timestamp, bool readCommitted = false)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            IsolationLevel = (sbyte)(readCommitted ? 1 : 0),
            Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = partition, Timestamp = timestamp }] }],
        };
        var response = Polling.Retry(
            () => client.Call<ListOffsetsResponse>(request, 7).Topics[0].Partitions[0],
            result => IsRetriable(result.ErrorCode)
        );
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response.Offset;
    }

    /// <summary>Returns the records from an offset, or from the log start, to the end of the partition.</summary>
    public static List<TextRecord> ReadFrom(this TestClient client, string topic, int partition, long? offset, bool readCommitted = false)
    {
        var position = new FetchRequest.FetchPartition
        {
            Partition = partition,
            FetchOffset = offset ?? client.GetOffset(topic, partition, timestamp: -2),
            PartitionMaxBytes = 1 << 20,
        };
        var request = new FetchRequest
        {
            IsolationLevel = (sbyte)(readCommitted ? 1 : 0),
            Topics = [new() { Topic = topic, Partitions = [position] }],
        };
        var records = new List<TextRecord>();
        while (true)
        {
            var response = Polling.Retry(
                () => client.Call<FetchResponse>(request, 12).Responses[0].Partitions[0],
                result => IsRetriable(result.ErrorCode)
            );
            Assert.Equal(ErrorCode.None, response.ErrorCode);
            var fetched = TextRecord.Decode(response.Records);
            if (fetched.Count == 0)
            {
                return records;
            }

            records.AddRange(fetched);
            position.FetchOffset = fetched[^1].Offset + 1;
        }
    }

    private static bool IsRetriable(ErrorCode error) =>
        error is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition or ErrorCode.OffsetNotAvailable;
}
