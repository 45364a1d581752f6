using Barnabas.Base;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Offsets;

/// <summary>
/// Handles OffsetDelete, for topics that the group does not subscribe to. Created on any thread, then owned by the coordinator's loop.
/// </summary>
/// <param name="request">The request, with existing topics and partitions only.</param>
/// <param name="reply">Receives the response, in request order.</param>
public sealed class DeleteOffsetsOperation(OffsetDeleteRequest request, Action<OffsetDeleteResponse> reply)
    : GroupRequest<OffsetDeleteResponse>(reply)
{
    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config) => request.GroupId.Length == 0 ? ErrorCode.InvalidGroupId : ErrorCode.None;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        if (Validate(stateMachine) is var error and not ErrorCode.None)
        {
            Response = CreateErrorResponse(error);
            return;
        }

        var response = new OffsetDeleteResponse();
        foreach (var topic in request.Topics)
        {
            var subscribed = stateMachine.Find(request.GroupId)!.Subscribes(topic.Name);
            var responseTopic = new OffsetDeleteResponse.OffsetDeleteResponseTopic { Name = topic.Name };
            foreach (var partition in topic.Partitions)
            {
                if (!subscribed && stateMachine.Offsets.Find(request.GroupId)?.Find(topic.Name, partition.PartitionIndex) is not null)
                {
                    decision.Add(new OffsetRecord(request.GroupId, topic.Name, partition.PartitionIndex, null));
                }

                responseTopic.Partitions.Add(
                    new OffsetDeleteResponse.OffsetDeleteResponsePartition
                    {
                        PartitionIndex = partition.PartitionIndex,
                        ErrorCode = subscribed ? ErrorCode.GroupSubscribedToTopic : ErrorCode.None,
                    }
                );
            }

            response.Topics.Add(responseTopic);
        }

        Response = response;
    }

    /// <inheritdoc/>
    protected override OffsetDeleteResponse CreateErrorResponse(ErrorCode error) => new() { ErrorCode = error };

    private ErrorCode Validate(GroupCoordinator coordinator)
    {
        return coordinator.Find(request.GroupId) switch
        {
            null or ShareGroup => ErrorCode.GroupIdNotFound,
            ClassicGroup group => group.State == ClassicState.Empty || group.HasConsumers ? ErrorCode.None : ErrorCode.NonEmptyGroup,
            _ => ErrorCode.None,
        };
    }
}
