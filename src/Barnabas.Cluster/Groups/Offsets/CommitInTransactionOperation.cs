using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Offsets;

using RequestPartition = TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition;
using RequestTopic = TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic;
using ResponsePartition = TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition;
using ResponseTopic = TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic;

/// <summary>
/// Handles TxnOffsetCommit. The offsets take effect if the transaction commits. The caller has already verified the transaction. Created on
/// any thread, then owned by the coordinator's loop.
/// </summary>
/// <param name="request">The request, with existing topics and partitions only.</param>
/// <param name="reply">Receives the response, in request order.</param>
/// <param name="version">The request's API version.</param>
public sealed class CommitInTransactionOperation(TxnOffsetCommitRequest request, Action<TxnOffsetCommitResponse> reply, short version = 0)
    : GroupRequest<TxnOffsetCommitResponse>(reply)
{
    /// <summary>
    /// The first version that uses topic IDs, and that returns GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH instead of ILLEGAL_GENERATION.
    /// </summary>
    public const short FirstVersionWithTopicIds = 6;

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config) => request.GroupId.Length == 0 ? ErrorCode.InvalidGroupId : ErrorCode.None;

    /// <inheritdoc/>
    public override StateDemand GetDemand(GroupCoordinator stateMachine)
    {
        // The member of a deleted group must learn that it has to join again.
        if (request.GenerationIdOrMemberEpoch >= 0 && !stateMachine.Contains(request.GroupId))
        {
            return default;
        }

        var demand = new CommitDemand(stateMachine, request.GroupId, isTransactional: true);
        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                demand.Add(topic.Name, partition.PartitionIndex, partition.CommittedMetadata);
            }
        }

        return demand.Total;
    }

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        if (Validate(stateMachine) is var error and not ErrorCode.None)
        {
            decision.DependsOn(-1);
            Response = CreateErrorResponse(error);
            return;
        }

        Response = CreateResponse(
            (topic, partition) =>
            {
                var metadata = partition.CommittedMetadata ?? "";
                if (metadata.Length > stateMachine.Config.MaxOffsetMetadataLength)
                {
                    return ErrorCode.OffsetMetadataTooLarge;
                }

                var value = new CommittedOffset(
                    partition.CommittedOffset,
                    partition.CommittedLeaderEpoch,
                    metadata,
                    nowMs,
                    -1,
                    topic.TopicId
                );
                decision.Add(
                    new OffsetRecord(request.GroupId, topic.Name, partition.PartitionIndex, value, request.ProducerId)
                    {
                        ProducerEpoch = request.ProducerEpoch,
                    }
                );
                return ErrorCode.None;
            }
        );
    }

    /// <inheritdoc/>
    protected override TxnOffsetCommitResponse CreateErrorResponse(ErrorCode error) => CreateResponse((_, _) => error);

    /// <inheritdoc/>
    protected override ErrorCode Translate(ErrorCode error) =>
        error switch
        {
            ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidFetchSize => ErrorCode.InvalidCommitOffsetSize,
            _ => CoordinatorErrors.FromLogError(error),
        };

    // Older producers do not identify their group member, so their membership is not validated.
    private ErrorCode Validate(GroupCoordinator coordinator)
    {
        var isAnonymous = request is { GenerationIdOrMemberEpoch: < 0, MemberId.Length: 0, GroupInstanceId: null };
        return coordinator.Find(request.GroupId) switch
        {
            ClassicGroup group => isAnonymous ? ErrorCode.None : Validate(group),
            ShareGroup => ErrorCode.GroupIdNotFound,
            HeartbeatGroup group => isAnonymous ? ErrorCode.None : Validate(group),
            _ when request.GenerationIdOrMemberEpoch < 0 => ErrorCode.None,
            _ => version >= FirstVersionWithTopicIds ? ErrorCode.GroupIdNotFound : ErrorCode.IllegalGeneration,
        };
    }

    private ErrorCode Validate(HeartbeatGroup group)
    {
        var partitions = request.Topics.SelectMany(
            topic => topic.Partitions,
            (topic, each) => (topic.Name, new TopicIdPartition(topic.TopicId, each.PartitionIndex))
        );
        var error = OffsetChecks.ValidateCommit(group, request.MemberId, request.GenerationIdOrMemberEpoch, true, partitions);
        return error == ErrorCode.StaleMemberEpoch && version < FirstVersionWithTopicIds ? ErrorCode.IllegalGeneration : error;
    }

    private ErrorCode Validate(ClassicGroup group)
    {
        if (request.GenerationIdOrMemberEpoch < 0 && group.State == ClassicState.Empty)
        {
            return ErrorCode.None;
        }

        if (group.Validate(request.MemberId, request.GroupInstanceId) is var error and not ErrorCode.None)
        {
            return error;
        }

        return request.GenerationIdOrMemberEpoch == group.Generation ? ErrorCode.None : ErrorCode.IllegalGeneration;
    }

    private TxnOffsetCommitResponse CreateResponse(Func<RequestTopic, RequestPartition, ErrorCode> getError) =>
        new()
        {
            Topics = request.Topics.ConvertAll(topic => new ResponseTopic
            {
                Name = topic.Name,
                TopicId = topic.TopicId,
                Partitions = topic.Partitions.ConvertAll(partition => new ResponsePartition
                {
                    PartitionIndex = partition.PartitionIndex,
                    ErrorCode = getError(topic, partition),
                }),
            }),
        };
}
