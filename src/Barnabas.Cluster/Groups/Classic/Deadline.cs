using Barnabas.Base.Loops;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>What happens when a <see cref="Deadline"/> passes.</summary>
internal delegate void DeadlineAction(in GroupContext turn);

/// <summary>
/// A timer whose action runs as a decision, so that it can write records. Moving or canceling the deadline also revokes an expiry that is
/// already queued, so the action need not check whether it still applies. Owned by the coordinator's loop.
/// </summary>
internal sealed class Deadline(GroupCoordinator coordinator, DeadlineAction action) : TimerEntry
{
    private long _revision;

    public void Set(long delayMs)
    {
        _revision++;
        coordinator.Loop.Timers.Set(this, coordinator.Loop.DueIn(delayMs));
    }

    public void Cancel()
    {
        _revision++;
        coordinator.Loop.Timers.Cancel(this);
    }

    /// <summary>Creates the operation that runs the action, unless the deadline is moved or canceled first.</summary>
    public InternalGroupOperation CreateExpiry() => new Expiry(this, _revision, action);

    /// <inheritdoc/>
    public override void Fire() => coordinator.Submit(CreateExpiry());

    private sealed class Expiry(Deadline deadline, long revision, DeadlineAction action) : InternalGroupOperation
    {
        public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
        {
            decision.DependsOn(-1);
            if (revision == deadline._revision)
            {
                action(new GroupContext(stateMachine, decision, nowMs));
            }
        }
    }
}
