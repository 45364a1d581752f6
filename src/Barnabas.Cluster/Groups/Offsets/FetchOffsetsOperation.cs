using Barnabas.Base;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Offsets;

using RequestGroup = OffsetFetchRequest.OffsetFetchRequestGroup;
using ResponseGroup = OffsetFetchResponse.OffsetFetchResponseGroup;
using ResponsePartition = OffsetFetchResponse.OffsetFetchResponsePartitions;
using ResponseTopic = OffsetFetchResponse.OffsetFetchResponseTopics;

/// <summary>
/// Handles OffsetFetch for one group. The response waits until all replayed records are committed, so it never exposes an offset that could
/// still be lost. Created on any thread, then owned by the coordinator's loop.
/// </summary>
/// <param name="request">The group and its topics, by name. Null topics means all topics.</param>
/// <param name="requireStable">Whether to withhold offsets that an open transaction may change.</param>
/// <param name="reply">Receives the response, in request order, or ordered by name if all topics were requested.</param>
public sealed class FetchOffsetsOperation(RequestGroup request, bool requireStable, Action<ResponseGroup> reply)
    : GroupRequest<ResponseGroup>(reply)
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        if (
            stateMachine.Find(request.GroupId) is HeartbeatGroup group
            && OffsetChecks.ValidateFetch(group, request.MemberId, request.MemberEpoch) is var error and not ErrorCode.None
        )
        {
            Response = CreateErrorResponse(error);
            return;
        }

        var response = new ResponseGroup { GroupId = request.GroupId };
        var offsets = stateMachine.Offsets.Find(request.GroupId);
        if (request.Topics is null)
        {
            AddAll(response, offsets, stateMachine.Offsets.Pending);
        }
        else
        {
            foreach (var topic in request.Topics)
            {
                var responseTopic = new ResponseTopic { Name = topic.Name, TopicId = topic.TopicId };
                foreach (var partition in topic.PartitionIndexes)
                {
                    var offset = offsets?.Find(topic.Name, partition);
                    responseTopic.Partitions.Add(
                        Read(stateMachine.Offsets.Pending, topic.Name, partition, FilterByTopicId(offset, topic.TopicId))
                    );
                }

                response.Topics.Add(responseTopic);
            }
        }

        Response = response;
    }

    /// <inheritdoc/>
    protected override ResponseGroup CreateErrorResponse(ErrorCode error) => new() { GroupId = request.GroupId, ErrorCode = error };

    private void AddAll(ResponseGroup response, GroupOffsets? offsets, PendingOffsets pending)
    {
        if (offsets is null)
        {
            return;
        }

        foreach (var (topic, partitions) in offsets.Topics)
        {
            var responseTopic = new ResponseTopic { Name = topic };
            foreach (var (partition, stored) in partitions)
            {
                responseTopic.Partitions.Add(Read(pending, topic, partition, stored.Value));
            }

            response.Topics.Add(responseTopic);
        }
    }

    // A deleted topic's offset does not apply to a new topic with the same name.
    private static CommittedOffset? FilterByTopicId(CommittedOffset? offset, Uuid topicId) =>
        offset is not null && topicId != Uuid.Zero && offset.TopicId != Uuid.Zero && offset.TopicId != topicId ? null : offset;

    private ResponsePartition Read(PendingOffsets pending, string topic, int partition, CommittedOffset? offset)
    {
        if (requireStable && pending.Contains(request.GroupId, topic, partition))
        {
            return CreateEmpty(partition, ErrorCode.UnstableOffsetCommit);
        }

        return offset is null
            ? CreateEmpty(partition, ErrorCode.None)
            : new ResponsePartition
            {
                PartitionIndex = partition,
                CommittedOffset = offset.Offset,
                CommittedLeaderEpoch = offset.LeaderEpoch,
                Metadata = offset.Metadata,
            };
    }

    private static ResponsePartition CreateEmpty(int partition, ErrorCode error) =>
        new()
        {
            PartitionIndex = partition,
            CommittedOffset = -1,
            CommittedLeaderEpoch = -1,
            Metadata = "",
            ErrorCode = error,
        };
}
