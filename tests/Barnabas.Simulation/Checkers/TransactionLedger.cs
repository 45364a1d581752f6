using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Transactions;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Models all coordinated transactions across restarts: the clients' requests and responses, the coordinators' records, and the markers.
/// Owned by the simulator's thread.
/// </summary>
internal sealed class TransactionLedger(SimWorld world)
{
    /// <summary>The prefix of the values of transactional records.</summary>
    private const string Prefix = "tx";

    private readonly Dictionary<string, TrackedTransaction> _transactions = [];
    private readonly Dictionary<(long ProducerId, short Epoch), TrackedTransaction> _byEpoch = [];
    private readonly Dictionary<long, (TransactionLogModel Log, long Offset, bool IsCommit, short Epoch)> _decided = [];
    private readonly Dictionary<string, TrackedTransaction> _ending = [];
    private readonly Dictionary<PartitionHistory, Dictionary<long, List<TrackedTransaction>>> _open = [];
    private readonly Dictionary<(PartitionHistory History, long Offset), TrackedTransaction> _byBatch = [];
    private readonly Dictionary<(string Group, int Piece, long Offset), TrackedTransaction> _offsets = [];
    private readonly Dictionary<(string Group, int Piece), long> _lastOffset = [],
        _seen = [];

    /// <summary>The numbers of transactions begun, committed and aborted.</summary>
    public (int Begun, int Committed, int Aborted) Count =>
        (
            _transactions.Count,
            _transactions.Values.Count(transaction => transaction.IsCommitted),
            _transactions.Values.Count(transaction => transaction.Decision is { IsCommit: false })
        );

    /// <summary>Records that a client begins a transaction.</summary>
    public TrackedTransaction Begin(ProducerIdentity identity)
    {
        var transaction = new TrackedTransaction($"{Prefix}{_transactions.Count}", identity.Id, identity.ProducerId, identity.Epoch)
        {
            StartedUs = world.Clock.MonotonicUs,
        };
        _transactions.Add(transaction.Key, transaction);
        _byEpoch[(identity.ProducerId, identity.Epoch)] = transaction;
        return transaction;
    }

    /// <summary>Returns the next offset that a transaction commits for a partition of its group.</summary>
    public long NextOffset(string group, int partitionIndex, TrackedTransaction transaction)
    {
        var offset = _lastOffset[(group, partitionIndex)] = _lastOffset.GetValueOrDefault((group, partitionIndex)) + 1;
        _offsets[(group, partitionIndex, offset)] = transaction;
        return offset;
    }

    /// <summary>Records the outcome that the client received, and verifies that a committed decision matches it.</summary>
    public void OnOutcomeReported(TrackedTransaction transaction, bool isCommit)
    {
        transaction.ReportedOutcome = isCommit;
        Invariant.DecisionCommitted.Require(
            transaction.Decision is { } decision && decision.IsCommit == isCommit && decision.Offset < decision.Log.CommittedEnd,
            $"{transaction} was reported as {FormatOutcome(isCommit)}, "
                + $"but the decision is {transaction.Decision} (committed to {transaction.Decision?.Log.CommittedEnd})"
        );
    }

    /// <summary>Returns the lowest offset that a fetch sent now may return.</summary>
    public long GetLowerBound(string group, int partitionIndex) => _seen.GetValueOrDefault((group, partitionIndex), -1);

    /// <summary>Verifies a fetched offset against the lower bound at the time of the request.</summary>
    public void OnOffsetFetched(string group, int partitionIndex, long offset, long atLeast)
    {
        Invariant.FetchedOffsetValid.Require(
            offset >= atLeast,
            $"{group}: fetched offset {offset} of partition {partitionIndex} after {atLeast}"
        );
        if (offset >= 0)
        {
            var transaction = _offsets[(group, partitionIndex, offset)];
            Invariant.FetchedOffsetValid.Require(
                transaction.IsCommitted,
                $"{group}: fetched offset {offset} of partition {partitionIndex}, but {transaction} is not committed"
            );
            _seen[(group, partitionIndex)] = Math.Max(offset, GetLowerBound(group, partitionIndex));
        }
    }

    /// <summary>Records a PrepareCommit or PrepareAbort record of a coordinator's log.</summary>
    public void OnDecided(TransactionLogModel log, long offset, string id, TransactionValue value)
    {
        var isCommit = value.State == TransactionState.PrepareCommit;
        _decided[value.ProducerId] = (log, offset, isCommit, value.Epoch);

        if (FindTransaction(value) is { IsComplete: false } transaction && transaction.Id == id)
        {
            Invariant.TransactionAtomic.Require(
                (transaction.ReportedOutcome ?? isCommit) == isCommit && (transaction.Decision?.IsCommit ?? isCommit) == isCommit,
                $"{transaction} was reported as {transaction.ReportedOutcome} and decided as {transaction.Decision}, "
                    + $"but is now {FormatOutcome(isCommit)}"
            );
            transaction.Decision = (log, offset, isCommit);
            _ending[id] = transaction;
        }
    }

    /// <summary>Verifies that all markers exist when a coordinator records a transaction as complete.</summary>
    public void OnCompleted(string id, TransactionValue prepared)
    {
        foreach (var (history, open) in _open)
        {
            Invariant.MarkersComplete.Require(
                !open.ContainsKey(prepared.ProducerId) || IsDeleted(history),
                $"{history.Name}: the transaction of {id} ({prepared.ProducerId}) is complete but has no marker in this partition"
            );
        }

        if (_ending.Remove(id, out var transaction))
        {
            transaction.IsComplete = true;
        }
    }

    /// <summary>Counts a producer ID that was replaced because its epochs were exhausted.</summary>
    public void OnEpochsExhausted() => world.Faults.Add("producer epochs exhausted");

    /// <summary>Discards the decisions that a coordinator's log has lost with its tail.</summary>
    public void OnLogTruncated(TransactionLogModel log, long end)
    {
        foreach (
            var transaction in _transactions.Values.Where(transaction =>
                transaction.Decision is { } decision && decision.Log == log && decision.Offset >= end
            )
        )
        {
            transaction.Decision = null;
        }

        foreach (var (producerId, decided) in _decided.ToList())
        {
            if (decided.Log == log && decided.Offset >= end)
            {
                _decided.Remove(producerId);
            }
        }
    }

    /// <summary>Subscribes to the batches of a partition.</summary>
    public void Watch(PartitionHistory history)
    {
        if (!world.Scenario.TestsCoordinators)
        {
            return;
        }

        _open[history] = [];
        history.Appended = batch => Add(history, batch, isNew: true);
        history.Truncated = batches =>
        {
            _open[history].Clear();
            foreach (var transaction in _transactions.Values)
            {
                transaction.Outcomes.Remove(history);
            }

            foreach (var batch in batches)
            {
                Add(history, batch, isNew: false);
            }
        };
    }

    /// <summary>Verifies at the end of a run that each transaction has one outcome in all of its partitions and offsets.</summary>
    public void CheckAll()
    {
        foreach (var transaction in _transactions.Values)
        {
            var isCommit = transaction.Decision?.IsCommit;
            Invariant.TransactionAtomic.Require(
                transaction.ReportedOutcome is null || transaction.ReportedOutcome == isCommit,
                $"{transaction}: the client saw commit={transaction.ReportedOutcome}, but the decision is commit={isCommit}"
            );
            foreach (var (topic, history) in transaction.Written.Where(written => !written.Topic.IsDeleteRequested))
            {
                Invariant.MarkersComplete.Require(
                    transaction.Outcomes.TryGetValue(history, out var outcome) && outcome == isCommit,
                    $"{history.Name}: {transaction} has the decision commit={isCommit}, but its marker is missing or has commit={outcome}"
                );
            }

            foreach (var (partitionIndex, offset) in transaction.Offsets)
            {
                var committed = world.Shadows.GetCommittedOffset(GetGroupId(transaction.Id), GroupPartition.Topic, partitionIndex);
                Invariant.TransactionAtomic.Require(
                    isCommit == true ? committed >= offset : committed != offset,
                    $"{GetGroupId(transaction.Id)}: {transaction} (commit={isCommit}) sent offset {offset} of partition {partitionIndex}, "
                        + $"but {committed} is committed"
                );
            }
        }
    }

    /// <summary>Returns the group whose offsets a transactional ID commits.</summary>
    public static string GetGroupId(string id) => $"of-{id}";

    private void Add(PartitionHistory history, LoggedBatch batch, bool isNew)
    {
        if (!batch.IsTransactional)
        {
            return;
        }

        var open = _open[history];
        if (batch.IsControl)
        {
            if (open.Remove(batch.ProducerId, out var ended))
            {
                End(history, batch, ended, isNew);
            }
        }
        else if (FindTransaction(history, batch, isNew) is { } transaction)
        {
            Invariant.TransactionAtomic.Require(
                !isNew || !transaction.Outcomes.ContainsKey(history),
                $"{history.Name}: {batch} of {transaction} was appended after its marker"
            );
            if (!open.TryGetValue(batch.ProducerId, out var transactions))
            {
                open[batch.ProducerId] = transactions = [];
            }

            if (!transactions.Contains(transaction))
            {
                transactions.Add(transaction);
                Invariant.TransactionAtomic.Require(
                    transactions.Count == 1,
                    $"{history.Name}: no marker separates {string.Join(" and ", transactions)}"
                );
            }
        }
    }

    private void End(PartitionHistory history, LoggedBatch marker, List<TrackedTransaction> ended, bool isNew)
    {
        var isCommit = !marker.IsAbort;
        var decided = _decided.GetValueOrDefault(marker.ProducerId);
        Invariant.DecisionCommitted.Require(
            !isNew
                || (
                    decided.Log is not null
                    && decided.IsCommit == isCommit
                    && decided.Epoch == marker.ProducerEpoch
                    && decided.Offset < decided.Log.CommittedEnd
                ),
            $"{history.Name}: {marker.ProducerId} is marked {FormatOutcome(isCommit)} in epoch {marker.ProducerEpoch}, "
                + $"but its decision is {decided}"
        );
        foreach (var transaction in ended)
        {
            transaction.Outcomes[history] = isCommit;
            Invariant.TransactionAtomic.Require(
                (transaction.ReportedOutcome ?? isCommit) == isCommit && transaction.Outcomes.Values.All(outcome => outcome == isCommit),
                $"{history.Name}: {transaction} is {FormatOutcome(isCommit)}; client: {transaction.ReportedOutcome}, markers: "
                    + $"{string.Join(' ', transaction.Outcomes.Values)}"
            );
        }
    }

    // If EndTxn raised the epoch, no transaction can have started with the new epoch yet.
    private TrackedTransaction? FindTransaction(TransactionValue prepared) =>
        _byEpoch.GetValueOrDefault((prepared.ProducerId, prepared.Epoch))
        ?? _byEpoch.GetValueOrDefault((prepared.ProducerId, (short)(prepared.Epoch - 1)));

    private TrackedTransaction? FindTransaction(PartitionHistory history, LoggedBatch batch, bool isNew)
    {
        if (history.IsInternal)
        {
            // With transaction version 1, consecutive transactions share an epoch, so the owner is recorded when the batch is first seen.
            if (isNew && _byEpoch.TryGetValue((batch.ProducerId, batch.ProducerEpoch), out var current))
            {
                _byBatch[(history, batch.BaseOffset)] = current;
            }

            return _byBatch.GetValueOrDefault((history, batch.BaseOffset));
        }

        var separator = batch.Values[0].IndexOf('/', StringComparison.Ordinal);
        return separator < 0 ? null : _transactions.GetValueOrDefault(batch.Values[0][..separator]);
    }

    private bool IsDeleted(PartitionHistory history) =>
        world.Topics.Exists(topic => topic.IsDeleteRequested && history.Name.StartsWith(topic.Name + "-", StringComparison.Ordinal));

    private static string FormatOutcome(bool isCommit) => isCommit ? "committed" : "aborted";
}
