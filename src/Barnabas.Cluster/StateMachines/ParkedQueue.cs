using Barnabas.Base;

namespace Barnabas.Cluster.StateMachines;

/// <summary>The operations whose replies wait for the high watermark, in offset order. Owned by the host's loop.</summary>
internal sealed class ParkedQueue<TStateMachine, TRecord>
    where TStateMachine : class, IStateMachine<TRecord>
{
    private Operation<TStateMachine, TRecord>? _first;
    private Operation<TStateMachine, TRecord>? _last;

    public int Count { get; private set; }

    /// <summary>Inserts an operation after all operations that wait for the same or an earlier offset.</summary>
    public void Add(Operation<TStateMachine, TRecord> operation, long offset)
    {
        operation.WaitsForOffset = offset;
        Count++;
        if (_last is null)
        {
            _first = _last = operation;
            return;
        }

        if (_last.WaitsForOffset <= offset)
        {
            _last.NextParked = operation;
            _last = operation;
            return;
        }

        InsertBefore(operation, offset);
    }

    /// <summary>Removes and returns the first operation if its offset is below <paramref name="highWatermark"/>.</summary>
    public Operation<TStateMachine, TRecord>? TakeBelow(long highWatermark)
    {
        var operation = _first;
        if (operation is null || operation.WaitsForOffset >= highWatermark)
        {
            return null;
        }

        _first = operation.NextParked;
        operation.NextParked = null;
        if (_first is null)
        {
            _last = null;
        }

        Count--;
        return operation;
    }

    // A decision that declared its dependency may wait for a lower offset than earlier operations. This is rare, and the scan is short.
    private void InsertBefore(Operation<TStateMachine, TRecord> operation, long offset)
    {
        Operation<TStateMachine, TRecord>? before = null;
        var after = _first;
        while (after is not null && after.WaitsForOffset <= offset)
        {
            before = after;
            after = after.NextParked;
        }

        Check.That(after is not null);
        operation.NextParked = after;
        if (before is null)
        {
            _first = operation;
        }
        else
        {
            before.NextParked = operation;
        }
    }
}
