using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Offsets;

/// <summary>
/// Handles OffsetCommit, from a member or a client that does not use group management. Created on any thread, then owned by the
/// coordinator's loop.
/// </summary>
/// <param name="request">The request, with existing topics and partitions only, and with both topic names and IDs.</param>
/// <param name="caller">The client.</param>
/// <param name="reply">Receives the response, in request order.</param>
public sealed class CommitOffsetsOperation(OffsetCommitRequest request, GroupCaller caller, Action<OffsetCommitResponse> reply)
    : GroupRequest<OffsetCommitResponse>(reply)
{
    private const short FirstVersionWithGroupIdNotFound = 9,
        FirstVersionWithMemberEpoch = 9;

    /// <inheritdoc/>
    public override StateDemand GetDemand(GroupCoordinator stateMachine)
    {
        // The member of a deleted group must learn that it has to join again.
        if (request.GenerationIdOrMemberEpoch >= 0 && !stateMachine.Contains(request.GroupId))
        {
            return default;
        }

        var demand = new CommitDemand(stateMachine, request.GroupId, isTransactional: false);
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

        var expiresMs = request.RetentionTimeMs < 0 ? -1 : nowMs + request.RetentionTimeMs;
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
                    expiresMs,
                    topic.TopicId
                );
                decision.Add(new OffsetRecord(request.GroupId, topic.Name, partition.PartitionIndex, value));
                return ErrorCode.None;
            }
        );
    }

    /// <inheritdoc/>
    protected override OffsetCommitResponse CreateErrorResponse(ErrorCode error) => CreateResponse((_, _) => error);

    /// <inheritdoc/>
    protected override ErrorCode Translate(ErrorCode error) =>
        error switch
        {
            ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidFetchSize => ErrorCode.InvalidCommitOffsetSize,
            _ => CoordinatorErrors.FromLogError(error),
        };

    private ErrorCode Validate(GroupCoordinator coordinator)
    {
        var isSimple = request.GenerationIdOrMemberEpoch < 0;
        switch (coordinator.Find(request.GroupId))
        {
            case ClassicGroup group:
                var error = Validate(group, isSimple);
                if (error == ErrorCode.None && group.Find(request.MemberId) is { } member)
                {
                    group.GetSession(member, coordinator).Renew();
                }

                return error;
            case HeartbeatGroup group:
                return OffsetChecks.ValidateCommit(
                    group,
                    request.MemberId,
                    request.GenerationIdOrMemberEpoch,
                    caller.Version >= FirstVersionWithMemberEpoch,
                    request.Topics.SelectMany(
                        topic => topic.Partitions,
                        (topic, each) => (topic.Name, new TopicIdPartition(topic.TopicId, each.PartitionIndex))
                    )
                );
            default:
                return isSimple ? ErrorCode.None
                    : caller.Version >= FirstVersionWithGroupIdNotFound ? ErrorCode.GroupIdNotFound
                    : ErrorCode.IllegalGeneration;
        }
    }

    private ErrorCode Validate(ClassicGroup group, bool isSimple)
    {
        if (isSimple && group.State == ClassicState.Empty)
        {
            return ErrorCode.None;
        }

        // Only members may commit to a group that has members.
        if (group.Validate(request.MemberId, request.GroupInstanceId) is var error and not ErrorCode.None)
        {
            return error;
        }

        if (request.GenerationIdOrMemberEpoch != group.Generation)
        {
            return ErrorCode.IllegalGeneration;
        }

        // The member has its generation but no assignment yet, so it cannot have consumed anything.
        return group.State == ClassicState.CompletingRebalance ? ErrorCode.RebalanceInProgress : ErrorCode.None;
    }

    private OffsetCommitResponse CreateResponse(
        Func<OffsetCommitRequest.OffsetCommitRequestTopic, OffsetCommitRequest.OffsetCommitRequestPartition, ErrorCode> getError
    )
    {
        var response = new OffsetCommitResponse();
        foreach (var topic in request.Topics)
        {
            var responseTopic = new OffsetCommitResponse.OffsetCommitResponseTopic { Name = topic.Name, TopicId = topic.TopicId };
            foreach (var partition in topic.Partitions)
            {
                responseTopic.Partitions.Add(
                    new OffsetCommitResponse.OffsetCommitResponsePartition
                    {
                        PartitionIndex = partition.PartitionIndex,
                        ErrorCode = getError(topic, partition),
                    }
                );
            }

            response.Topics.Add(responseTopic);
        }

        return response;
    }
}
