using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Share;

using ResponsePartition = AlterShareGroupOffsetsResponse.AlterShareGroupOffsetsResponsePartition;
using ResponseTopic = AlterShareGroupOffsetsResponse.AlterShareGroupOffsetsResponseTopic;

/// <summary>
/// Handles AlterShareGroupOffsets: replaces the state of partitions with a start offset, and creates the group if necessary. The group must
/// be empty. Created on any thread, then owned by the coordinator's loop.
/// </summary>
public sealed class AlterShareOffsetsOperation(AlterShareGroupOffsetsRequest request, Action<AlterShareGroupOffsetsResponse> reply)
    : GroupRequest<AlterShareGroupOffsetsResponse>(reply)
{
    private readonly Action<AlterShareGroupOffsetsResponse> _reply = reply;
    private readonly AlterShareGroupOffsetsResponse _response = new();
    private ShareStateChange? _change;

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config) =>
        MemberIdChecks.Validate("GroupId", request.GroupId) is null ? ErrorCode.None : ErrorCode.InvalidGroupId;

    /// <inheritdoc/>
    public override StateDemand GetDemand(GroupCoordinator stateMachine) =>
        stateMachine.Contains(request.GroupId)
            ? default
            : new StateDemand(new StateSize(GroupSizes.MeasureGroup(request.GroupId, isClassic: false)), IsNew: true);

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        var group = stateMachine.Find(request.GroupId) ?? new ShareGroup(request.GroupId);
        if (ShareOffsetErrors.Validate(stateMachine, request.GroupId, group) is { } error)
        {
            Response = new AlterShareGroupOffsetsResponse { ErrorCode = error.Error, ErrorMessage = error.Message };
            return;
        }

        var share = (ShareGroup)group;
        var image = stateMachine.Image;
        var offsets = new SortedDictionary<TopicIdPartition, long>();
        foreach (var requested in request.Topics)
        {
            var topic = image.Topics.Find(requested.TopicName);
            var result = new ResponseTopic { TopicName = requested.TopicName, TopicId = topic?.Id ?? Uuid.Zero };
            _response.Responses.Add(result);
            foreach (var partition in requested.Partitions)
            {
                result.Partitions.Add(new ResponsePartition { PartitionIndex = partition.PartitionIndex });
                if (topic?.Find(partition.PartitionIndex) is null)
                {
                    (result.Partitions[^1].ErrorCode, result.Partitions[^1].ErrorMessage) = ShareOffsetErrors.UnknownPartition;
                }
                else
                {
                    offsets[new TopicIdPartition(topic.Id, partition.PartitionIndex)] = partition.StartOffset;
                }
            }
        }

        if (offsets.Count == 0)
        {
            Response = _response;
            return;
        }

        decision.Add(share.Partitions.WithInitializing(offsets.Keys).CreateRecord(share.Id, image));
        _change = stateMachine.ShareState.Begin(
            share.Id,
            [
                .. offsets.Select(each =>
                    ShareStateRequest.Initialize(
                        new SharePartitionKey(share.Id, each.Key.TopicId, each.Key.Partition),
                        share.Epoch,
                        each.Value
                    )
                ),
            ]
        );
        _change.AcceptsPartialTopics = true;
    }

    /// <inheritdoc/>
    protected override AlterShareGroupOffsetsResponse CreateErrorResponse(ErrorCode error) =>
        new() { ErrorCode = error, ErrorMessage = ShareOffsetErrors.GetMessage(error) };

    /// <inheritdoc/>
    protected override void OnWriteFailed(ErrorCode error) => _change?.Cancel();

    /// <inheritdoc/>
    protected override AlterShareGroupOffsetsResponse? CreateResponseAfterCommit()
    {
        _change!.Send(OnInitialized);
        return null;
    }

    private void OnInitialized(ShareStateOutcome outcome)
    {
        foreach (var topic in _response.Responses)
        {
            foreach (var partition in topic.Partitions)
            {
                if (outcome.Failures.TryGetValue(new TopicIdPartition(topic.TopicId, partition.PartitionIndex), out var failure))
                {
                    partition.ErrorCode = failure.Error;
                    partition.ErrorMessage = failure.ErrorMessage;
                }
            }
        }

        _reply(_response);
    }
}
