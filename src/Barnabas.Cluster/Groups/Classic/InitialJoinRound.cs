namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// The join round of a group that was empty. The group cannot know how many members to expect, so the round lasts until a period of
/// <c>group.initial.rebalance.delay.ms</c> passes without a newcomer. Owned by the coordinator's loop.
/// </summary>
internal sealed class InitialJoinRound(ClassicGroup group, GroupCoordinator coordinator) : JoinRound(group, coordinator)
{
    private long _limitUs;
    private bool _isExtended;

    /// <inheritdoc/>
    protected override bool IsComplete => false;

    /// <summary>Starts the round of a group whose first member has just been added.</summary>
    public static void Start(ClassicGroup group, in GroupContext turn)
    {
        var round = new InitialJoinRound(group, turn.Coordinator);
        round._limitUs = turn.Coordinator.Loop.DueIn(round.GetTimeoutMs());
        round.Deadline.Set(turn.Coordinator.Config.InitialRebalanceDelayMs);
        group.SetRound(round, turn.NowMs);
    }

    /// <summary>Lets another period follow the current period.</summary>
    public void Extend() => _isExtended = true;

    /// <inheritdoc/>
    protected override void OnDeadline(in GroupContext turn)
    {
        var untilLimitMs = (_limitUs - Coordinator.Loop.NowUs) / 1000;
        if (!_isExtended || untilLimitMs <= 0)
        {
            base.OnDeadline(turn);
            return;
        }

        _isExtended = false;
        Deadline.Set(Math.Min(Coordinator.Config.InitialRebalanceDelayMs, untilLimitMs));
    }
}
