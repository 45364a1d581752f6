using Barnabas.Base;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;

namespace Barnabas.Broker.ShareState;

/// <summary>Converts WriteShareGroupState messages. Stateless.</summary>
internal sealed class WriteStateWire : ShareStateWire<WriteShareGroupStateRequest, WriteShareGroupStateResponse>
{
    public override ApiKey Api => ApiKey.WriteShareGroupState;

    public override List<List<ShareStateRequest>> ReadRequests(WriteShareGroupStateRequest message) =>
        message.Topics.ConvertAll(topic =>
            topic.Partitions.ConvertAll(partition => new ShareStateRequest(Api, new(message.GroupId, topic.TopicId, partition.Partition))
            {
                StateEpoch = partition.StateEpoch,
                LeaderEpoch = partition.LeaderEpoch,
                StartOffset = partition.StartOffset,
                DeliveryCompleteCount = partition.DeliveryCompleteCount,
                Ranges = partition.StateBatches.ConvertAll(batch => new StoredRange(
                    batch.FirstOffset,
                    batch.LastOffset,
                    (DeliveryState)batch.DeliveryState,
                    batch.DeliveryCount
                )),
            })
        );

    public override WriteShareGroupStateRequest CreateRequest(string groupId, IEnumerable<IGrouping<Uuid, ShareStateRequest>> topics) =>
        new()
        {
            GroupId = groupId,
            Topics =
            [
                .. topics.Select(topic => new WriteShareGroupStateRequest.WriteStateData
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(request => new WriteShareGroupStateRequest.PartitionData
                        {
                            Partition = request.Key.Partition,
                            StateEpoch = request.StateEpoch,
                            LeaderEpoch = request.LeaderEpoch,
                            StartOffset = request.StartOffset,
                            DeliveryCompleteCount = request.DeliveryCompleteCount,
                            StateBatches =
                            [
                                .. request.Ranges.Select(range => new WriteShareGroupStateRequest.StateBatch
                                {
                                    FirstOffset = range.FirstOffset,
                                    LastOffset = range.LastOffset,
                                    DeliveryState = (sbyte)range.State,
                                    DeliveryCount = range.DeliveryCount,
                                }),
                            ],
                        }),
                    ],
                }),
            ],
        };

    protected override WriteShareGroupStateResponse CreateResponse(IEnumerable<IGrouping<Uuid, SharePartitionResult>> topics) =>
        new()
        {
            Results =
            [
                .. topics.Select(topic => new WriteShareGroupStateResponse.WriteStateResult
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(entry => new WriteShareGroupStateResponse.PartitionResult
                        {
                            Partition = entry.Partition,
                            ErrorCode = entry.Result.Error,
                            ErrorMessage = entry.Result.ErrorMessage,
                        }),
                    ],
                }),
            ],
        };

    protected override IEnumerable<SharePartitionResult> ReadResults(WriteShareGroupStateResponse response) =>
        response.Results.SelectMany(
            topic => topic.Partitions,
            (topic, result) => new SharePartitionResult(topic.TopicId, result.Partition, new(result.ErrorCode, result.ErrorMessage))
        );
}
