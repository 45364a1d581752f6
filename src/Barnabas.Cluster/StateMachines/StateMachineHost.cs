using Barnabas.Base;
using Barnabas.Base.Failures;

namespace Barnabas.Cluster.StateMachines;

/// <summary>The lifecycle state of a host.</summary>
public enum StateMachineStatus
{
    /// <summary>This node is not the leader, and every operation is rejected.</summary>
    Unloaded,

    /// <summary>The state log is being replayed.</summary>
    Loading,

    /// <summary>Operations are accepted.</summary>
    Active,
}

/// <summary>The errors that a host returns when it cannot accept an operation.</summary>
/// <param name="Unloaded">Returned when this node is not the leader.</param>
/// <param name="Loading">Returned while the state log is being replayed.</param>
/// <param name="Overloaded">Returned when <paramref name="MaxParked"/> replies are parked.</param>
/// <param name="MaxParked">The maximum number of replies that wait for the high watermark.</param>
public sealed record StateMachineErrors(ErrorCode Unloaded, ErrorCode Loading, ErrorCode Overloaded, int MaxParked = 10_000);

/// <summary>
/// Runs a state machine on its state log: decides each operation, appends and replays its records, and parks its reply until the records
/// are committed. There is no rollback: after a lost leadership or a torn append, the state is discarded and loaded again. Owned by one
/// loop.
/// </summary>
public sealed class StateMachineHost<TStateMachine, TRecord>
    where TStateMachine : class, IStateMachine<TRecord>
{
    private readonly ParkedQueue<TStateMachine, TRecord> _parked = new();
    private readonly Decision<TRecord> _decision = new();
    private readonly IStateLog<TRecord> _stateLog;
    private readonly StateMachineErrors _errors;
    private bool _deciding;

    /// <summary>Creates an unloaded host.</summary>
    public StateMachineHost(TStateMachine stateMachine, IStateLog<TRecord> stateLog, StateMachineErrors errors)
    {
        StateMachine = stateMachine;
        _stateLog = stateLog;
        _errors = errors;
    }

    /// <summary>The state machine. Use only on the host's loop.</summary>
    public TStateMachine StateMachine { get; }

    public StateMachineStatus State { get; private set; }

    /// <summary>The number of replies that wait for the high watermark.</summary>
    public int ParkedCount => _parked.Count;

    /// <summary>The offset after the last record replayed.</summary>
    public long ReplayedOffset { get; private set; }

    /// <summary>
    /// Called after a torn append has unloaded the state machine. The owner must load it again. Set once, before the first operation.
    /// </summary>
    public Action? Torn { get; set; }

    /// <summary>
    /// Called after an operation has thrown and has failed with UNKNOWN_SERVER_ERROR. The owner decides whether the state is still valid.
    /// Without it, the exception reaches the caller. Set once, before the first operation.
    /// </summary>
    public Action<Exception>? Failed { get; set; }

    /// <summary>Runs an operation, then appends and replays its records and parks its reply; or rejects it immediately.</summary>
    public void Submit(Operation<TStateMachine, TRecord> operation, long nowMs)
    {
        // Decisions must not nest, because the inner operation would see a partial decision.
        Check.That(!_deciding);
        if (GetAdmissionError(operation) is var error and not ErrorCode.None)
        {
            operation.Finish(error);
            return;
        }

        _deciding = true;
        _decision.Begin(_stateLog.EndOffset);
        StateLogAppend appended;
        try
        {
            operation.Decide(StateMachine, _decision, nowMs);
            appended = AppendAndReplay(operation, nowMs);
        }
        catch (Exception e) when (Failed is not null && ContainedFailures.CanContain(e))
        {
            EndDecision();
            operation.Finish(ErrorCode.UnknownServerError);
            Failed(e);
            return;
        }

        EndDecision();
        if (appended.Error != ErrorCode.None)
        {
            OnAppendFailed(operation, appended);
        }

        Release();
    }

    /// <summary>
    /// Replays a record that was appended outside this host, such as a transaction marker. During a load, the load replays it instead.
    /// </summary>
    public void ReplayExternal(in TRecord record, long offset)
    {
        Check.That(!_deciding);
        if (State == StateMachineStatus.Active)
        {
            try
            {
                StateMachine.Replay(record, offset);
                ReplayedOffset = offset + 1;
            }
            catch (Exception e) when (Failed is not null && ContainedFailures.CanContain(e))
            {
                Failed(e);
            }
        }
    }

    /// <summary>Sends the parked replies whose records are now committed.</summary>
    public void Release()
    {
        while (_parked.TakeBelow(_stateLog.HighWatermark) is { } operation)
        {
            try
            {
                operation.Finish(ErrorCode.None);
            }
            catch (Exception e) when (Failed is not null && ContainedFailures.CanContain(e))
            {
                Failed(e);
            }
        }
    }

    /// <summary>Clears the state and starts accepting records through <see cref="Load"/>, after an election or a torn append.</summary>
    public void BeginLoad(long startOffset)
    {
        Check.That(State == StateMachineStatus.Unloaded);
        StateMachine.Reset();
        ReplayedOffset = startOffset;
        State = StateMachineStatus.Loading;
    }

    /// <summary>Replays one record during a load. Offsets may have gaps from compaction.</summary>
    public void Load(in TRecord record, long offset)
    {
        Check.That(State == StateMachineStatus.Loading && offset >= ReplayedOffset);
        StateMachine.Replay(record, offset);
        ReplayedOffset = offset + 1;
    }

    /// <summary>Ends the load and starts accepting operations.</summary>
    public void EndLoad(long nowMs)
    {
        Check.That(State == StateMachineStatus.Loading && ReplayedOffset <= _stateLog.EndOffset);
        ReplayedOffset = _stateLog.EndOffset;
        State = StateMachineStatus.Active;
        StateMachine.OnLoaded(nowMs);
    }

    /// <summary>Fails all waiting operations after a lost leadership or at shutdown. Does nothing if already unloaded.</summary>
    public void Unload(ErrorCode error)
    {
        if (State == StateMachineStatus.Unloaded)
        {
            return;
        }

        State = StateMachineStatus.Unloaded;
        StateMachine.OnUnloaded(error);
        while (_parked.TakeBelow(long.MaxValue) is { } operation)
        {
            operation.Finish(error);
        }
    }

    private void EndDecision()
    {
        _decision.End();
        _deciding = false;
    }

    private ErrorCode GetAdmissionError(Operation<TStateMachine, TRecord> operation) =>
        State switch
        {
            StateMachineStatus.Unloaded => _errors.Unloaded,
            StateMachineStatus.Loading => _errors.Loading,
            _ => _parked.Count >= _errors.MaxParked && !operation.IsInternal ? _errors.Overloaded : ErrorCode.None,
        };

    private StateLogAppend AppendAndReplay(Operation<TStateMachine, TRecord> operation, long nowMs)
    {
        if (_decision.Count == 0)
        {
            Park(operation, _decision.DependencyOffset);
            return default;
        }

        var appended = _stateLog.Append(_decision.Records, nowMs);
        if (appended.Error != ErrorCode.None)
        {
            return appended;
        }

        Check.That(appended.LastOffset == _decision.NextOffset + _decision.Count - 1);
        var offset = _decision.NextOffset;
        foreach (ref readonly var record in _decision.Records)
        {
            StateMachine.Replay(record, offset++);
        }

        ReplayedOffset = offset;
        Park(operation, appended.LastOffset);
        return appended;
    }

    private void Park(Operation<TStateMachine, TRecord> operation, long offset)
    {
        if (!_decision.IsDeferred && !operation.IsFinished)
        {
            _parked.Add(operation, offset);
        }
    }

    private void OnAppendFailed(Operation<TStateMachine, TRecord> operation, StateLogAppend appended)
    {
        operation.Finish(appended.Error);
        if (appended.IsTorn)
        {
            Unload(appended.Error);
            Torn?.Invoke();
        }
    }
}
