using Barnabas.Base;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;

namespace Barnabas.Broker.ShareState;

/// <summary>Converts InitializeShareGroupState messages. Stateless.</summary>
internal sealed class InitializeStateWire : ShareStateWire<InitializeShareGroupStateRequest, InitializeShareGroupStateResponse>
{
    public override ApiKey Api => ApiKey.InitializeShareGroupState;

    public override List<List<ShareStateRequest>> ReadRequests(InitializeShareGroupStateRequest message) =>
        message.Topics.ConvertAll(topic =>
            topic.Partitions.ConvertAll(partition => new ShareStateRequest(Api, new(message.GroupId, topic.TopicId, partition.Partition))
            {
                StateEpoch = partition.StateEpoch,
                StartOffset = partition.StartOffset,
            })
        );

    public override InitializeShareGroupStateRequest CreateRequest(
        string groupId,
        IEnumerable<IGrouping<Uuid, ShareStateRequest>> topics
    ) =>
        new()
        {
            GroupId = groupId,
            Topics =
            [
                .. topics.Select(topic => new InitializeShareGroupStateRequest.InitializeStateData
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(request => new InitializeShareGroupStateRequest.PartitionData
                        {
                            Partition = request.Key.Partition,
                            StateEpoch = request.StateEpoch,
                            StartOffset = request.StartOffset,
                        }),
                    ],
                }),
            ],
        };

    protected override InitializeShareGroupStateResponse CreateResponse(IEnumerable<IGrouping<Uuid, SharePartitionResult>> topics) =>
        new()
        {
            Results =
            [
                .. topics.Select(topic => new InitializeShareGroupStateResponse.InitializeStateResult
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(entry => new InitializeShareGroupStateResponse.PartitionResult
                        {
                            Partition = entry.Partition,
                            ErrorCode = entry.Result.Error,
                            ErrorMessage = entry.Result.ErrorMessage,
                        }),
                    ],
                }),
            ],
        };

    protected override IEnumerable<SharePartitionResult> ReadResults(InitializeShareGroupStateResponse response) =>
        response.Results.SelectMany(
            topic => topic.Partitions,
            (topic, result) => new SharePartitionResult(topic.TopicId, result.Partition, new(result.ErrorCode, result.ErrorMessage))
        );
}
