using Barnabas.Base;

namespace Barnabas.Cluster.StateMachines;

/// <summary>The result of a state log append. Owned by the caller.</summary>
/// <param name="Error">None if the records were appended.</param>
/// <param name="LastOffset">The offset of the last record, or -1 on error.</param>
/// <param name="IsTorn">
/// On error, whether some records may be in the state log anyway, so that the state no longer matches a replay.
/// </param>
public readonly record struct StateLogAppend(ErrorCode Error, long LastOffset, bool IsTorn = false);

/// <summary>
/// Stores a state machine's records: the Raft metadata log, or a coordinator's partition. It notifies its
/// <see cref="StateMachineHost{TStateMachine,TRecord}"/> when the high watermark advances or leadership is lost. Owned by the state
/// machine's loop.
/// </summary>
public interface IStateLog<TRecord>
{
    /// <summary>The offset that the next record gets.</summary>
    long EndOffset { get; }

    /// <summary>The offset below which all records are committed. Never decreases or exceeds <see cref="EndOffset"/>.</summary>
    long HighWatermark { get; }

    /// <summary>
    /// Appends the records as one atomic batch with consecutive offsets from <see cref="EndOffset"/>. Never waits for a disk or another
    /// node, and never calls back into the host. A failed append changes nothing unless it is torn.
    /// </summary>
    StateLogAppend Append(ReadOnlySpan<TRecord> records, long nowMs);
}
