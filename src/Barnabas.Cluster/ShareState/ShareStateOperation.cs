using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.ShareState;

/// <summary>
/// Initializes, reads, writes or deletes the state of one share partition. Created on any thread, then
/// owned by the coordinator's loop.
/// </summary>
public sealed class ShareStateOperation(ShareStateRequest request, Action<ShareStateResult> reply)
    : CoordinatorRequest<ShareCoordinator, ShareStateRecord, ShareCoordinatorConfig, ShareStateResult>(reply)
{
    private static readonly ShareStateResult NegativePartition = Invalid("The partition is negative."),
        NegativeLeaderEpoch = Invalid("The leader epoch is negative."),
        NegativeStateEpoch = Invalid("The state epoch is negative."),
        Uninitialized = Invalid("The group coordinator has not initialized the share partition."),
        UnknownPartition = new(ErrorCode.UnknownTopicOrPartition, "The topic or the partition does not exist."),
        FencedLeader = new(ErrorCode.FencedLeaderEpoch, "A newer leader has loaded the share partition."),
        FencedState = new(ErrorCode.FencedStateEpoch, "The share partition has been initialized again."),
        EmptySummary = new(ErrorCode.None) { StartOffset = -1 };

    private LoopTimer? _timeout;

    /// <inheritdoc/>
    public override StateDemand GetDemand(ShareCoordinator stateMachine) =>
        request.Api == ApiKey.InitializeShareGroupState && stateMachine.FindEntry(request.Key) is null
            ? new StateDemand(new StateSize(ShareCoordinator.Measure(request.Key)), IsNew: true)
            : default;

    /// <inheritdoc/>
    public override void Decide(ShareCoordinator stateMachine, Decision<ShareStateRecord> decision, long nowMs)
    {
        var entry = stateMachine.FindEntry(request.Key);
        Response = Validate(entry)
            ?? (stateMachine.IsInMetadata(request.Key) ? Apply(stateMachine, entry, decision, nowMs) : UnknownPartition);

        // The high watermark stops while the ISR is too small, and the caller must not wait for that long.
        _timeout = new LoopTimer(stateMachine.Loop, () => Finish(ErrorCode.RequestTimedOut));
        _timeout.Set(stateMachine.Config.WriteTimeoutMs);
    }

    /// <inheritdoc/>
    protected override ShareStateResult CreateErrorResponse(ErrorCode error) =>
        new(error, $"The share coordinator cannot serve the request: {error.ProtocolName()}.");

    /// <inheritdoc/>
    protected override void OnCommitted() => _timeout?.Cancel();

    /// <inheritdoc/>
    protected override void OnWriteFailed(ErrorCode error) => _timeout?.Cancel();

    private static ShareStateResult Invalid(string message) => new(ErrorCode.InvalidRequest, message);

    private static ShareStateResult Describe(ShareState state) =>
        new(ErrorCode.None)
        {
            StateEpoch = state.StateEpoch,
            LeaderEpoch = state.LeaderEpoch,
            StartOffset = state.StartOffset,
            DeliveryCompleteCount = state.DeliveryCompleteCount,
            Ranges = state.Ranges,
        };

    private ShareStateResult? Validate(ShareCoordinator.Entry? entry)
    {
        var isWrite = request.Api == ApiKey.WriteShareGroupState;
        var hasLeaderEpoch = isWrite || request.Api == ApiKey.ReadShareGroupState;
        var hasStateEpoch = isWrite || request.Api == ApiKey.InitializeShareGroupState;
        if (request.Key.Partition < 0)
        {
            return NegativePartition;
        }

        if (hasLeaderEpoch && request.LeaderEpoch < 0)
        {
            return NegativeLeaderEpoch;
        }

        if (hasStateEpoch && request.StateEpoch < 0)
        {
            return NegativeStateEpoch;
        }

        if (entry is null)
        {
            return hasLeaderEpoch ? Uninitialized : null;
        }

        if (hasLeaderEpoch && request.LeaderEpoch < entry.HighestLeaderEpoch)
        {
            return FencedLeader;
        }

        return hasStateEpoch && request.StateEpoch < entry.State.StateEpoch ? FencedState : null;
    }

    private ShareStateResult Apply(
        ShareCoordinator coordinator,
        ShareCoordinator.Entry? entry,
        Decision<ShareStateRecord> decision,
        long nowMs
    )
    {
        var state = entry?.State;
        switch (request.Api)
        {
            case ApiKey.InitializeShareGroupState:
                var initial = new ShareState(
                    request.StateEpoch,
                    LeaderEpoch: 0,
                    request.StartOffset,
                    request.StartOffset == -1 ? -1 : 0,
                    []
                );
                decision.Add(
                    new(request.Key, initial with { SnapshotEpoch = state?.SnapshotEpoch + 1 ?? 0, CreatedMs = nowMs, WrittenMs = nowMs })
                );
                return ShareStateResult.Success;
            case ApiKey.WriteShareGroupState:
                // After an initialization, the epoch 0 would make a deposed leader's state look like an administrator's offset.
                var update = CreateUpdate(state!) with { LeaderEpoch = entry!.HighestLeaderEpoch };
                decision.Add(CreateRecord(coordinator, entry, update, nowMs));
                return ShareStateResult.Success;
            case ApiKey.ReadShareGroupState
                when request.LeaderEpoch != state!.LeaderEpoch && !Describe(state).Exceeds(request.ValidEndOffset):
                decision.Add(CreateRecord(coordinator, entry!, state with { LeaderEpoch = request.LeaderEpoch }, nowMs));
                break;
            case ApiKey.DeleteShareGroupState when state is not null:
                decision.Add(new(request.Key, null));
                return ShareStateResult.Success;
        }

        return state is null ? EmptySummary : Describe(state);
    }

    // A delayed write must not move the start offset back, because the ranges below it are already forgotten.
    private ShareState CreateUpdate(ShareState state)
    {
        var isDelayed = request.StartOffset != -1 && request.StartOffset < state.StartOffset;
        var startOffset = isDelayed || request.StartOffset == -1 ? state.StartOffset : request.StartOffset;
        Check.That(startOffset >= state.StartOffset);
        return state with
        {
            StartOffset = startOffset,
            DeliveryCompleteCount = isDelayed ? state.DeliveryCompleteCount : request.DeliveryCompleteCount,
            Ranges = StoredRanges.Merge([], request.Ranges, startOffset),
        };
    }

    // As in Kafka 4.4, only an initialization changes the state epoch.
    private ShareStateRecord CreateRecord(ShareCoordinator coordinator, ShareCoordinator.Entry entry, ShareState update, long nowMs) =>
        entry.UpdateCount < coordinator.Config.UpdatesPerSnapshot
            ? new ShareStateRecord(request.Key, update, IsUpdate: true)
            : new ShareStateRecord(
                request.Key,
                entry.State.Apply(update) with
                {
                    SnapshotEpoch = update.SnapshotEpoch + 1,
                    CreatedMs = nowMs,
                    WrittenMs = nowMs,
                }
            );
}
