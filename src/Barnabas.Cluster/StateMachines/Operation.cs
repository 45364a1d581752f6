using Barnabas.Base;
using Barnabas.Cluster.Budgets;

namespace Barnabas.Cluster.StateMachines;

/// <summary>
/// A request to a state machine, and its reply. The operation also serves as the linked-list node in the queue of parked replies, so it
/// costs one allocation. Created on any thread, then owned by the host's loop from submission until <see cref="OnCompleted"/>.
/// </summary>
public abstract class Operation<TStateMachine, TRecord>
    where TStateMachine : class, IStateMachine<TRecord>
{
    internal Operation<TStateMachine, TRecord>? NextParked;
    internal long WaitsForOffset;

    /// <summary>
    /// Whether the state machine started this operation itself, as for a session timeout. Internal operations are never rejected for
    /// overload.
    /// </summary>
    public virtual bool IsInternal => false;

    public bool IsFinished { get; private set; }

    /// <summary>The client to which <see cref="GetDemand"/> is attributed.</summary>
    public ClientIdentity Client { get; init; } = ClientIdentity.Broker;

    /// <summary>The error for a request that exceeds a budget. Clients must retry it.</summary>
    public virtual ErrorCode OverBudgetError => ErrorCode.CoordinatorLoadInProgress;

    /// <summary>Estimates what the operation would add to a coordinator's state. Called just before <see cref="Decide"/>.</summary>
    public virtual StateDemand GetDemand(TStateMachine stateMachine) => default;

    /// <summary>
    /// Reads the state, adds records to <paramref name="decision"/>, and stores the reply. Must not change replicated state.
    /// </summary>
    /// <param name="stateMachine">The state machine, including uncommitted records.</param>
    /// <param name="decision">Receives the records.</param>
    /// <param name="nowMs">The wall-clock time in milliseconds.</param>
    public abstract void Decide(TStateMachine stateMachine, Decision<TRecord> decision, long nowMs);

    /// <summary>
    /// Called once on the host's loop, with None when everything that the reply depends on is committed. On error, the reply from
    /// <see cref="Decide"/> must not be sent, although the next leader may still commit the records.
    /// </summary>
    protected abstract void OnCompleted(ErrorCode error);

    /// <summary>
    /// Completes the operation, possibly early, as for a timeout or a deferred operation. Only the first call has an effect. Call on the
    /// host's loop.
    /// </summary>
    public void Finish(ErrorCode error)
    {
        if (!IsFinished)
        {
            IsFinished = true;
            OnCompleted(error);
        }
    }
}
