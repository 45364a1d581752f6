using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Admin;

using DeletedGroup = DeleteGroupsResponse.DeletableGroupResult;

/// <summary>
/// Deletes an empty group and its offsets. Offsets are deleted first, in batches, so that a retry completes an interrupted deletion.
/// The same holds for the state of a share group. Created on any thread, then owned by the coordinator's loop.
/// </summary>
public sealed class DeleteGroupOperation(string groupId, Action<DeletedGroup> reply) : GroupRequest<DeletedGroup>(reply)
{
    private readonly Action<DeletedGroup> _reply = reply;
    private GroupCoordinator? _coordinator;
    private ShareStateChange? _shareState;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        var error = stateMachine.Find(groupId) switch
        {
            null => ErrorCode.GroupIdNotFound,
            ShareGroup { IsEmpty: true } when stateMachine.ShareState.IsBusy(groupId) => ErrorCode.CoordinatorLoadInProgress,
            var group => group.CanDelete ? ErrorCode.None : ErrorCode.NonEmptyGroup,
        };
        if (error != ErrorCode.None)
        {
            Response = CreateErrorResponse(error);
            return;
        }

        _coordinator = stateMachine;
        if (stateMachine.Find(groupId) is ShareGroup share && share.Partitions.GetExistingTopics(stateMachine.Image) is [_, ..] topics)
        {
            _shareState = ShareStateDeletion.Begin(share, topics, new GroupContext(stateMachine, decision, nowMs));
            return;
        }

        foreach (var (topic, partitions) in stateMachine.Offsets.Find(groupId)?.Topics ?? [])
        {
            foreach (var partition in partitions.Keys)
            {
                if (decision.Count >= stateMachine.Config.MaxRecordsPerDecision)
                {
                    return;
                }

                decision.Add(new OffsetRecord(groupId, topic, partition, null));
            }
        }

        foreach (var (topic, partition) in stateMachine.Offsets.Pending.GetPartitions(groupId))
        {
            decision.Add(new OffsetRecord(groupId, topic, partition, null));
        }

        stateMachine.Find(groupId)!.AddTombstones(decision);
        Response = CreateErrorResponse(ErrorCode.None);
    }

    /// <inheritdoc/>
    protected override DeletedGroup CreateErrorResponse(ErrorCode error) => new() { GroupId = groupId, ErrorCode = error };

    /// <inheritdoc/>
    protected override DeletedGroup? CreateResponseAfterCommit()
    {
        if (_shareState is null)
        {
            _coordinator!.SubmitLater(new DeleteGroupOperation(groupId, _reply));
        }
        else
        {
            _shareState.Send(OnShareStateDeleted);
        }

        return null;
    }

    /// <inheritdoc/>
    protected override void OnWriteFailed(ErrorCode error) => _shareState?.Cancel();

    private void OnShareStateDeleted(ShareStateOutcome outcome)
    {
        if (outcome.Failures.Values.FirstOrDefault() is { } failure)
        {
            _reply(CreateErrorResponse(failure.Error));
        }
        else
        {
            _coordinator!.Submit(new DeleteGroupOperation(groupId, _reply));
        }
    }
}
