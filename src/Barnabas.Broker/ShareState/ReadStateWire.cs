using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;

namespace Barnabas.Broker.ShareState;

/// <summary>Converts ReadShareGroupState messages. Stateless.</summary>
internal sealed class ReadStateWire : ShareStateWire<ReadShareGroupStateRequest, ReadShareGroupStateResponse>
{
    private const uint ValidEndTag = (uint)ApiTable.FirstPrivateKey;

    public override ApiKey Api => ApiKey.ReadShareGroupState;

    public override List<List<ShareStateRequest>> ReadRequests(ReadShareGroupStateRequest message) =>
        message.Topics.ConvertAll(topic =>
            topic.Partitions.ConvertAll(partition => new ShareStateRequest(Api, new(message.GroupId, topic.TopicId, partition.Partition))
            {
                LeaderEpoch = partition.LeaderEpoch,
                ValidEndOffset = DecodeValidEnd(partition.UnknownTags),
            })
        );

    public override ReadShareGroupStateRequest CreateRequest(string groupId, IEnumerable<IGrouping<Uuid, ShareStateRequest>> topics) =>
        new()
        {
            GroupId = groupId,
            Topics =
            [
                .. topics.Select(topic => new ReadShareGroupStateRequest.ReadStateData
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(request => new ReadShareGroupStateRequest.PartitionData
                        {
                            Partition = request.Key.Partition,
                            LeaderEpoch = request.LeaderEpoch,
                            UnknownTags = request.ValidEndOffset is { } offset ? [EncodeValidEnd(offset)] : null,
                        }),
                    ],
                }),
            ],
        };

    protected override ReadShareGroupStateResponse CreateResponse(IEnumerable<IGrouping<Uuid, SharePartitionResult>> topics) =>
        new()
        {
            Results =
            [
                .. topics.Select(topic => new ReadShareGroupStateResponse.ReadStateResult
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(entry => new ReadShareGroupStateResponse.PartitionResult
                        {
                            Partition = entry.Partition,
                            ErrorCode = entry.Result.Error,
                            ErrorMessage = entry.Result.ErrorMessage,
                            StateEpoch = entry.Result.StateEpoch,
                            StartOffset = entry.Result.StartOffset,
                            StateBatches =
                            [
                                .. entry.Result.Ranges.Select(range => new ReadShareGroupStateResponse.StateBatch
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

    protected override IEnumerable<SharePartitionResult> ReadResults(ReadShareGroupStateResponse response) =>
        response.Results.SelectMany(
            topic => topic.Partitions,
            (topic, result) =>
                new SharePartitionResult(
                    topic.TopicId,
                    result.Partition,
                    new(result.ErrorCode, result.ErrorMessage)
                    {
                        StateEpoch = result.StateEpoch,
                        StartOffset = result.StartOffset,
                        Ranges = result.StateBatches.ConvertAll(batch => new StoredRange(
                            batch.FirstOffset,
                            batch.LastOffset,
                            (DeliveryState)batch.DeliveryState,
                            batch.DeliveryCount
                        )),
                    }
                )
        );

    private static long? DecodeValidEnd(List<UnknownTag>? fields) =>
        fields?.Find(field => field.Tag == ValidEndTag).Bytes is { Length: sizeof(long) } bytes
            ? BinaryPrimitives.ReadInt64BigEndian(bytes)
            : null;

    private static UnknownTag EncodeValidEnd(long offset)
    {
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, offset);
        return new UnknownTag(ValidEndTag, bytes);
    }
}
