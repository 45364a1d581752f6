using Barnabas.Base;

namespace Barnabas.Cluster.StateMachines;

/// <summary>
/// The output of an operation: the records to append, and the offset that its reply waits for. Each host reuses one instance. Owned by the
/// host's loop.
/// </summary>
public sealed class Decision<TRecord>
{
    private TRecord[] _records = new TRecord[16];

    /// <summary>The offset that the first added record will get.</summary>
    public long NextOffset { get; private set; }

    public int Count { get; private set; }

    /// <summary>The records, in order. Valid until the decision ends.</summary>
    public ReadOnlySpan<TRecord> Records => _records.AsSpan(0, Count);

    /// <summary>Whether the state machine keeps the operation and finishes it later.</summary>
    public bool IsDeferred { get; private set; }

    /// <summary>The last offset that the decision depends on. The reply waits until it is committed.</summary>
    internal long DependencyOffset { get; private set; }

    /// <summary>Adds a record. All records of a decision are written atomically.</summary>
    public void Add(TRecord record)
    {
        if (Count == _records.Length)
        {
            Array.Resize(ref _records, Count * 2);
        }

        _records[Count++] = record;
    }

    /// <summary>Discards the records after the first <paramref name="count"/>, when one part of an operation is rejected.</summary>
    public void Truncate(int count)
    {
        Check.That(count >= 0 && count <= Count);
        Array.Clear(_records, count, Count - count);
        Count = count;
    }

    /// <summary>
    /// Declares that the decision read no state written after <paramref name="offset"/> (-1 for none). A read-only reply then waits only
    /// until that offset is committed. By default, the reply waits until all replayed records are committed.
    /// </summary>
    public void DependsOn(long offset) => DependencyOffset = Math.Min(offset, NextOffset - 1);

    /// <summary>
    /// Declares that the state machine will call <see cref="Operation{TStateMachine,TRecord}.Finish"/> itself, as for a member that waits
    /// for a rebalance. Records may still be added.
    /// </summary>
    public void Defer() => IsDeferred = true;

    internal void Begin(long nextOffset)
    {
        NextOffset = nextOffset;
        DependencyOffset = nextOffset - 1;
        IsDeferred = false;
    }

    internal void End()
    {
        Array.Clear(_records, 0, Count);
        Count = 0;
    }
}
