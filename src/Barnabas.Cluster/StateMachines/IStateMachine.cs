using Barnabas.Base;

namespace Barnabas.Cluster.StateMachines;

/// <summary>
/// Replicated state that is built by replaying records. Durable state changes only in <see cref="Replay"/>; an
/// <see cref="Operation{TStateMachine,TRecord}"/> produces records and a reply. Soft state, such as session deadlines, is rebuilt after
/// every load. Owned by the loop of its <see cref="StateMachineHost{TStateMachine,TRecord}"/>.
/// </summary>
/// <typeparam name="TRecord">The decoded record type.</typeparam>
public interface IStateMachine<TRecord>
{
    /// <summary>
    /// Applies one record in offset order, during a load or right after an append, whether or not it is committed. Must not fail: invalid
    /// records are rejected when they are decoded.
    /// </summary>
    void Replay(in TRecord record, long offset);

    /// <summary>Clears all replicated and soft state before a load, and to free its memory.</summary>
    void Reset();

    /// <summary>Called after the whole state log is replayed and before the first request. Start timers here.</summary>
    void OnLoaded(long nowMs);

    /// <summary>
    /// Called when no more requests will arrive until the next load. Cancel timers, and complete deferred operations by calling
    /// <see cref="Operation{TStateMachine,TRecord}.Finish"/> with this error. <see cref="Reset"/> precedes the next load.
    /// </summary>
    void OnUnloaded(ErrorCode error);
}
