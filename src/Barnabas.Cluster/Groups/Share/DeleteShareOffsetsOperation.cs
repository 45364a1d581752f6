using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Share;

using ResponseTopic = DeleteShareGroupOffsetsResponse.DeleteShareGroupOffsetsResponseTopic;

/// <summary>
/// Handles DeleteShareGroupOffsets: deletes the state of topics in an empty group. Created on any thread, then owned by the coordinator's
/// loop.
/// </summary>
public sealed class DeleteShareOffsetsOperation(DeleteShareGroupOffsetsRequest request, Action<DeleteShareGroupOffsetsResponse> reply)
    : GroupRequest<DeleteShareGroupOffsetsResponse>(reply)
{
    private readonly Action<DeleteShareGroupOffsetsResponse> _reply = reply;
    private readonly List<TopicImage> _topics = [];
    private readonly List<ResponseTopic> _rejected = [];
    private ShareStateChange? _change;

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config) => request.GroupId.Length == 0 ? ErrorCode.InvalidGroupId : ErrorCode.None;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        var group = stateMachine.Find(request.GroupId);
        if (ShareOffsetErrors.Validate(stateMachine, request.GroupId, group) is { } error)
        {
            Response = new DeleteShareGroupOffsetsResponse { ErrorCode = error.Error, ErrorMessage = error.Message };
            return;
        }

        var share = (ShareGroup)group!;
        var image = stateMachine.Image;
        foreach (var name in request.Topics.Select(topic => topic.TopicName).Distinct())
        {
            var topic = image.Topics.Find(name);
            if (topic is not null && share.Partitions.Names.ContainsKey(topic.Id))
            {
                _topics.Add(topic);
                continue;
            }

            var (code, message) = ShareOffsetErrors.UnknownPartition;
            _rejected.Add(
                new ResponseTopic
                {
                    TopicName = name,
                    ErrorCode = code,
                    ErrorMessage = topic is null ? message : "The group has no offsets for this topic.",
                }
            );
        }

        if (_topics.Count == 0)
        {
            Response = new DeleteShareGroupOffsetsResponse { Responses = _rejected };
        }
        else
        {
            _change = ShareStateDeletion.Begin(share, _topics, new GroupContext(stateMachine, decision, nowMs));
        }
    }

    /// <inheritdoc/>
    protected override DeleteShareGroupOffsetsResponse CreateErrorResponse(ErrorCode error) =>
        new() { ErrorCode = error, ErrorMessage = ShareOffsetErrors.GetMessage(error) };

    /// <inheritdoc/>
    protected override void OnWriteFailed(ErrorCode error) => _change?.Cancel();

    /// <inheritdoc/>
    protected override DeleteShareGroupOffsetsResponse? CreateResponseAfterCommit()
    {
        _change!.Send(outcome =>
            _reply(
                new DeleteShareGroupOffsetsResponse { Responses = [.. _topics.Select(topic => CreateResult(topic, outcome)), .. _rejected] }
            )
        );
        return null;
    }

    private static ResponseTopic CreateResult(TopicImage topic, ShareStateOutcome outcome)
    {
        var failure = outcome.FindFailure(topic.Id);
        return new ResponseTopic
        {
            TopicName = topic.Name,
            TopicId = topic.Id,
            ErrorCode = failure?.Error ?? ErrorCode.None,
            ErrorMessage = failure?.ErrorMessage,
        };
    }
}
