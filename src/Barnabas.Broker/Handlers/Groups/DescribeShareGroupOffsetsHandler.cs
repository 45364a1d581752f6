using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.ShareState;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

using RequestGroup = DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup;
using ResponseGroup = DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup;
using ResponsePartition = DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition;
using ResponseTopic = DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseTopic;

/// <summary>
/// Returns the start offsets and lag of share groups. The share coordinators provide the stored state, and the partition leaders the end
/// offsets. The group coordinator is needed only to list all partitions of a group.
/// </summary>
internal sealed class DescribeShareGroupOffsetsHandler(GroupCoordinators coordinators, EndOffsets endOffsets)
    : MessageHandler<DescribeShareGroupOffsetsRequest>(ApiKey.DescribeShareGroupOffsets)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeShareGroupOffsetsRequest message)
    {
        var response = new DescribeShareGroupOffsetsResponse
        {
            Groups = message.Groups.ConvertAll(group => new ResponseGroup { GroupId = group.GroupId }),
        };
        var call = new CoordinatorCall(request, message.Groups.Count + 1, () => response);
        foreach (var (group, result) in message.Groups.Zip(response.Groups))
        {
            Describe(group, result, call.OnCompleted);
            call.OnSubmitted();
        }

        call.OnCompleted();
        call.OnSubmitted();
    }

    private static ResponseTopic CreateTopic(string name, Uuid id, List<int> partitions) =>
        new()
        {
            TopicName = name,
            TopicId = id,
            Partitions = partitions.ConvertAll(index => new ResponsePartition { PartitionIndex = index, StartOffset = -1 }),
        };

    private void Describe(RequestGroup group, ResponseGroup result, Action done)
    {
        var topics = coordinators.Image.Topics;
        if (!coordinators.IsShareProtocolEnabled)
        {
            result.ErrorCode = ErrorCode.UnsupportedVersion;
            result.ErrorMessage = GroupErrorMessages.ShareGroupsDisabled;
            done();
        }
        else if (group.Topics is { } named)
        {
            // As in Kafka, a topic that does not exist has no start offset and no error, and is listed last.
            result.Topics =
            [
                .. named
                    .Select(topic => CreateTopic(topic.TopicName, topics.Find(topic.TopicName)?.Id ?? Uuid.Zero, topic.Partitions))
                    .OrderBy(topic => topic.TopicId == Uuid.Zero),
            ];
            ReadState(result, done);
        }
        else
        {
            coordinators.Submit(group.GroupId, new ListSharePartitionsOperation(group.GroupId, listed =>
                {
                    result.ErrorCode = listed.Error;
                    result.ErrorMessage = ShareOffsetErrors.GetMessage(listed.Error);
                    result.Topics =
                    [
                        .. from partitions in listed.Partitions.GroupBy(each => each.TopicId, each => each.Partition)
                        let topic = topics.Find(partitions.Key)
                        where topic is not null
                        select CreateTopic(topic.Name, topic.Id, [.. partitions]),
                    ];
                    ReadState(result, done);
                }));
        }
    }

    private void ReadState(ResponseGroup group, Action done)
    {
        var partitions = group
            .Topics.Where(topic => topic.TopicId != Uuid.Zero)
            .SelectMany(topic => topic.Partitions, (topic, result) => (Topic: topic, Result: result))
            .ToList();
        var states = new ShareStateResult[partitions.Count];
        var pending = new Countdown(partitions.Count, () => AddLag(partitions, states, done));
        foreach (var (index, (topic, result)) in partitions.Index())
        {
            var key = new SharePartitionKey(group.GroupId, topic.TopicId, result.PartitionIndex);
            coordinators.ShareState(ShareStateRequest.ReadSummary(key), state =>
            {
                states[index] = state;
                pending.Signal();
            });
        }
    }

    private void AddLag(List<(ResponseTopic Topic, ResponsePartition Result)> partitions, ShareStateResult[] states, Action done)
    {
        var known = new List<(TopicPartition Partition, ResponsePartition Result, long Finished)>();
        foreach (var ((topic, result), state) in partitions.Zip(states))
        {
            if (state.Error == ErrorCode.None)
            {
                result.StartOffset = state.StartOffset;
                result.LeaderEpoch = state.LeaderEpoch;
            }
            else if (state.Error is not (ErrorCode.UnknownTopicOrPartition or ErrorCode.InvalidRequest))
            {
                // Kafka hides every error, which makes an unreachable coordinator look like a group without offsets.
                result.ErrorCode = state.Error;
                result.ErrorMessage = state.ErrorMessage;
            }

            if (state is { Error: ErrorCode.None, StartOffset: >= 0, DeliveryCompleteCount: >= 0 })
            {
                known.Add(
                    (new TopicPartition(topic.TopicName, result.PartitionIndex), result, state.StartOffset + state.DeliveryCompleteCount)
                );
            }
        }

        endOffsets.Read(known.ConvertAll(each => each.Partition), ends =>
        {
            foreach (var ((_, result, finished), end) in known.Zip(ends))
            {
                result.Lag = end < 0 ? -1 : Math.Max(0, end - finished);
            }

            done();
        });
    }
}
