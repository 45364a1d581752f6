using Barnabas.Base;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;

namespace Barnabas.Broker.ShareState;

/// <summary>Converts ReadShareGroupStateSummary messages. Stateless.</summary>
internal sealed class ReadSummaryWire : ShareStateWire<ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse>
{
    public override ApiKey Api => ApiKey.ReadShareGroupStateSummary;

    public override List<List<ShareStateRequest>> ReadRequests(ReadShareGroupStateSummaryRequest message) =>
        message.Topics.ConvertAll(topic =>
            topic.Partitions.ConvertAll(partition => new ShareStateRequest(Api, new(message.GroupId, topic.TopicId, partition.Partition))
            {
                LeaderEpoch = partition.LeaderEpoch,
            })
        );

    public override ReadShareGroupStateSummaryRequest CreateRequest(
        string groupId,
        IEnumerable<IGrouping<Uuid, ShareStateRequest>> topics
    ) =>
        new()
        {
            GroupId = groupId,
            Topics =
            [
                .. topics.Select(topic => new ReadShareGroupStateSummaryRequest.ReadStateSummaryData
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(request => new ReadShareGroupStateSummaryRequest.PartitionData
                        {
                            Partition = request.Key.Partition,
                            LeaderEpoch = request.LeaderEpoch,
                        }),
                    ],
                }),
            ],
        };

    protected override ReadShareGroupStateSummaryResponse CreateResponse(IEnumerable<IGrouping<Uuid, SharePartitionResult>> topics) =>
        new()
        {
            Results =
            [
                .. topics.Select(topic => new ReadShareGroupStateSummaryResponse.ReadStateSummaryResult
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(entry => new ReadShareGroupStateSummaryResponse.PartitionResult
                        {
                            Partition = entry.Partition,
                            ErrorCode = entry.Result.Error,
                            ErrorMessage = entry.Result.ErrorMessage,
                            StateEpoch = entry.Result.StateEpoch,
                            LeaderEpoch = entry.Result.LeaderEpoch,
                            StartOffset = entry.Result.StartOffset,
                            DeliveryCompleteCount = entry.Result.DeliveryCompleteCount,
                        }),
                    ],
                }),
            ],
        };

    protected override IEnumerable<SharePartitionResult> ReadResults(ReadShareGroupStateSummaryResponse response) =>
        response.Results.SelectMany(
            topic => topic.Partitions,
            (topic, result) =>
                new SharePartitionResult(
                    topic.TopicId,
                    result.Partition,
                    new(result.ErrorCode, result.ErrorMessage)
                    {
                        StateEpoch = result.StateEpoch,
                        LeaderEpoch = result.LeaderEpoch,
                        StartOffset = result.StartOffset,
                        DeliveryCompleteCount = result.DeliveryCompleteCount,
                    }
                )
        );
}
