using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Models one partition of <c>__transaction_state</c> across restarts, and verifies that its records follow the transaction state machine.
/// Owned by the simulator's thread.
/// </summary>
internal sealed class TransactionLogModel(TransactionLedger ledger)
{
    private readonly SortedDictionary<string, TransactionValue> _current = new(StringComparer.Ordinal);
    private readonly Dictionary<(long ProducerId, short Epoch), long> _assigned = [];
    private long _readEnd;

    /// <summary>The highest high watermark observed.</summary>
    public long CommittedEnd { get; private set; }

    /// <summary>Describes the transactional IDs that have a transaction in progress.</summary>
    public IEnumerable<string> DescribeActive() =>
        _current.Where(each => !each.Value.State.IsIdle()).Select(each => $"{each.Key} {each.Value.State}");

    /// <summary>Whether a committed record assigns the epoch to the producer.</summary>
    public bool HasAssigned(long producerId, short epoch) =>
        _assigned.TryGetValue((producerId, epoch), out var offset) && offset < CommittedEnd;

    /// <summary>Prepares for a replay from the start of a log that now ends at <paramref name="end"/>.</summary>
    public void Restart(long end)
    {
        _current.Clear();
        if (end < _readEnd)
        {
            _readEnd = end;
            ledger.OnLogTruncated(this, end);
            foreach (var given in _assigned.Where(given => given.Value >= end).ToList())
            {
                _assigned.Remove(given.Key);
            }
        }
    }

    /// <summary>Records the log's high watermark.</summary>
    public void Commit(long highWatermark) => CommittedEnd = Math.Max(CommittedEnd, highWatermark);

    /// <summary>Applies the next record.</summary>
    public void Read(TransactionRecord record, long offset)
    {
        var id = record.TransactionalId;
        var before = _current.GetValueOrDefault(id);
        if (record.Value is not { } value)
        {
            Invariant.TransactionStates.Require(before is null || before.State.IsIdle(), $"{id} was removed in state {before?.State}");
            _current.Remove(id);
            return;
        }

        if (offset >= _readEnd)
        {
            _readEnd = offset + 1;
            _assigned.TryAdd((value.ProducerId, value.Epoch), offset);
            CheckTransition(id, before, value);
            if (value.NextProducerId >= 0)
            {
                // A producer that ends a transaction in its last epoch receives the ID that it will have after the markers are written.
                _assigned.TryAdd((value.NextProducerId, 0), offset);
            }

            if (before is not null && value.ProducerId != before.ProducerId)
            {
                ledger.OnEpochsExhausted();
            }

            if (value.State.IsPreparing())
            {
                ledger.OnDecided(this, offset, id, value);
            }
            else if (before is not null && before.State.IsPreparing())
            {
                ledger.OnCompleted(id, before);
            }
        }

        _current[id] = value;
    }

    private static void CheckTransition(string id, TransactionValue? before, TransactionValue after)
    {
        if (before is null)
        {
            Invariant.TransactionStates.Require(after.State == TransactionState.Empty, $"the first record of {id} is {after}");
            return;
        }

        var isAllowed = before.State switch
        {
            TransactionState.Ongoing => after.State
                is TransactionState.Ongoing
                    or TransactionState.PrepareAbort
                    or TransactionState.PrepareCommit,
            TransactionState.PrepareCommit => after.State == TransactionState.CompleteCommit,
            TransactionState.PrepareAbort => after.State == TransactionState.CompleteAbort,
            _ => after.State is TransactionState.Empty or TransactionState.Ongoing or TransactionState.PrepareAbort,
        };
        Invariant.TransactionStates.Require(isAllowed, $"{id} changed from {before} to {after}");
        Invariant.EpochsMonotonic.Require(
            after.ProducerId == before.ProducerId ? after.Epoch >= before.Epoch : before.IsEpochExhausted,
            $"{id}: epoch {after.Epoch} of {after.ProducerId} follows {before.Epoch} of {before.ProducerId}"
        );
        Invariant.TransactionStates.Require(
            before.State != TransactionState.Ongoing
                || (before.Partitions.All.All(after.Partitions.Contains) && after.StartMs == before.StartMs),
            $"{id}: the ongoing transaction {before} lost a partition or its start time in {after}"
        );
    }
}
