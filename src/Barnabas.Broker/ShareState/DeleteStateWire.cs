using Barnabas.Base;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;

namespace Barnabas.Broker.ShareState;

/// <summary>Converts DeleteShareGroupState messages. Stateless.</summary>
internal sealed class DeleteStateWire : ShareStateWire<DeleteShareGroupStateRequest, DeleteShareGroupStateResponse>
{
    public override ApiKey Api => ApiKey.DeleteShareGroupState;

    public override List<List<ShareStateRequest>> ReadRequests(DeleteShareGroupStateRequest message) =>
        message.Topics.ConvertAll(topic =>
            topic.Partitions.ConvertAll(partition => new ShareStateRequest(Api, new(message.GroupId, topic.TopicId, partition.Partition)))
        );

    public override DeleteShareGroupStateRequest CreateRequest(string groupId, IEnumerable<IGrouping<Uuid, ShareStateRequest>> topics) =>
        new()
        {
            GroupId = groupId,
            Topics =
            [
                .. topics.Select(topic => new DeleteShareGroupStateRequest.DeleteStateData
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(request => new DeleteShareGroupStateRequest.PartitionData { Partition = request.Key.Partition }),
                    ],
                }),
            ],
        };

    protected override DeleteShareGroupStateResponse CreateResponse(IEnumerable<IGrouping<Uuid, SharePartitionResult>> topics) =>
        new()
        {
            Results =
            [
                .. topics.Select(topic => new DeleteShareGroupStateResponse.DeleteStateResult
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(entry => new DeleteShareGroupStateResponse.PartitionResult
                        {
                            Partition = entry.Partition,
                            ErrorCode = entry.Result.Error,
                            ErrorMessage = entry.Result.ErrorMessage,
                        }),
                    ],
                }),
            ],
        };

    protected override IEnumerable<SharePartitionResult> ReadResults(DeleteShareGroupStateResponse response) =>
        response.Results.SelectMany(
            topic => topic.Partitions,
            (topic, result) => new SharePartitionResult(topic.TopicId, result.Partition, new(result.ErrorCode, result.ErrorMessage))
        );
}
