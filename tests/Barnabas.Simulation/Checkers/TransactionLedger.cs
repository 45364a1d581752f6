using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Transactions;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Models all coordinated transactions across restarts: the clients' requests and responses, the coordinators' records, and the markers.
/// Owned by the world.
/// </summary>
internal sealed class TransactionLedger(SimWorld world)
{
    /// <summary>The prefix of the values of transactional records.</summary>
    private const string Prefix = "tx";

    private readonly Dictionary<string, TransactionUnit> _units = [];
    private readonly Dictionary<(long ProducerId, short Epoch), TransactionUnit> _byEpoch = [];
    private readonly Dictionary<long, (TransactionLog Log, long Offset, bool IsCommit, short Epoch)> _decided = [];
    private readonly Dictionary<string, TransactionUnit> _ending = [];
    private readonly Dictionary<PartitionHistory, Dictionary<long, List<TransactionUnit>>> _open = [];
    private readonly Dictionary<(PartitionHistory History, long Offset), TransactionUnit> _ofBatch = [];
    private readonly Dictionary<(string Group, int Piece, long Offset), TransactionUnit> _offsets = [];
    private readonly Dictionary<(string Group, int Piece), long> _lastOffset = [], _seen = [];

    /// <summary>The numbers of transactions begun, committed and aborted.</summary>
    public (int Begun, int Committed, int Aborted) Count => (
        _units.Count, _units.Values.Count(unit => unit.IsCommitted), _units.Values.Count(unit => unit.Decision is { IsCommit: false }));

    /// <summary>Records that a client begins a transaction.</summary>
    public TransactionUnit Begin(ProducerIdentity identity)
    {
        var unit = new TransactionUnit($"{Prefix}{_units.Count}", identity.Id, identity.ProducerId, identity.Epoch)
        {
            BegunUs = world.Clock.MonotonicUs,
        };
        _units.Add(unit.Key, unit);
        _byEpoch[(identity.ProducerId, identity.Epoch)] = unit;
        return unit;
    }

    /// <summary>Returns the next offset that a transaction commits for a partition of its group.</summary>
    public long NextOffset(string group, int piece, TransactionUnit unit)
    {
        var offset = _lastOffset[(group, piece)] = _lastOffset.GetValueOrDefault((group, piece)) + 1;
        _offsets[(group, piece, offset)] = unit;
        return offset;
    }

    /// <summary>Records the outcome that the client received, and verifies that a committed decision matches it.</summary>
    public void Tell(TransactionUnit unit, bool isCommit)
    {
        unit.Told = isCommit;
        Invariant.DecisionCommitted.Require(
            unit.Decision is { } decision && decision.IsCommit == isCommit && decision.Offset < decision.Log.CommittedEnd,
            $"{unit} was reported as {Name(isCommit)}, but the decision is {unit.Decision} (committed to {unit.Decision?.Log.CommittedEnd})");
    }

    /// <summary>Returns the lowest offset that a fetch sent now may return.</summary>
    public long AtLeast(string group, int piece) => _seen.GetValueOrDefault((group, piece), -1);

    /// <summary>Verifies a fetched offset against the lower bound at the time of the request.</summary>
    public void Fetched(string group, int piece, long offset, long atLeast)
    {
        Invariant.FetchedOffsetValid.Require(offset >= atLeast, $"{group}: fetched offset {offset} of partition {piece} after {atLeast}");
        if (offset >= 0)
        {
            var unit = _offsets[(group, piece, offset)];
            Invariant.FetchedOffsetValid.Require(unit.IsCommitted, $"{group}: fetched offset {offset} of partition {piece}, but {unit} is not committed");
            _seen[(group, piece)] = Math.Max(offset, AtLeast(group, piece));
        }
    }

    /// <summary>Records a PrepareCommit or PrepareAbort record of a coordinator's log.</summary>
    public void Decided(TransactionLog log, long offset, string id, TransactionValue value)
    {
        var isCommit = value.State == TransactionState.PrepareCommit;
        _decided[value.ProducerId] = (log, offset, isCommit, value.Epoch);

        if (UnitOf(value) is { IsOver: false } unit && unit.Id == id)
        {
            Invariant.TransactionAtomic.Require(
                (unit.Told ?? isCommit) == isCommit && (unit.Decision?.IsCommit ?? isCommit) == isCommit,
                $"{unit} was reported as {unit.Told} and decided as {unit.Decision}, but is now {Name(isCommit)}");
            unit.Decision = (log, offset, isCommit);
            _ending[id] = unit;
        }
    }

    /// <summary>Verifies that all markers exist when a coordinator records a transaction as complete.</summary>
    public void Completed(string id, TransactionValue prepared)
    {
        foreach (var (history, open) in _open)
        {
            Invariant.MarkersComplete.Require(
                !open.ContainsKey(prepared.ProducerId) || IsGone(history),
                $"{history.Name}: the transaction of {id} ({prepared.ProducerId}) is complete but has no marker in this partition");
        }

        if (_ending.Remove(id, out var unit))
        {
            unit.IsOver = true;
        }
    }

    /// <summary>Counts a producer ID that was replaced because its epochs were exhausted.</summary>
    public void UsedUp() => world.Faults.Add("producer epochs exhausted");

    /// <summary>Discards the decisions that a coordinator's log has lost with its tail.</summary>
    public void Forget(TransactionLog log, long end)
    {
        foreach (var unit in _units.Values.Where(unit => unit.Decision is { } decision && decision.Log == log && decision.Offset >= end))
        {
            unit.Decision = null;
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
        if (!world.Scenario.IsOfCoordinators)
        {
            return;
        }

        _open[history] = [];
        history.Appended = batch => Add(history, batch, isNew: true);
        history.Cut = batches =>
        {
            _open[history].Clear();
            foreach (var unit in _units.Values)
            {
                unit.Outcomes.Remove(history);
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
        foreach (var unit in _units.Values)
        {
            var isCommit = unit.Decision?.IsCommit;
            Invariant.TransactionAtomic.Require(unit.Told is null || unit.Told == isCommit, $"{unit}: the client saw commit={unit.Told}, but the decision is commit={isCommit}");
            foreach (var (topic, history) in unit.Written.Where(written => !written.Topic.IsDeleteAsked))
            {
                Invariant.MarkersComplete.Require(
                    unit.Outcomes.TryGetValue(history, out var outcome) && outcome == isCommit,
                    $"{history.Name}: {unit} has the decision commit={isCommit}, but its marker is missing or has commit={outcome}");
            }

            foreach (var (piece, offset) in unit.Offsets)
            {
                var there = world.Shadows.CommittedOffset(GroupOf(unit.Id), GroupPartition.Topic, piece);
                Invariant.TransactionAtomic.Require(
                    isCommit == true ? there >= offset : there != offset,
                    $"{GroupOf(unit.Id)}: {unit} (commit={isCommit}) sent offset {offset} of partition {piece}, but {there} is committed");
            }
        }
    }

    /// <summary>Returns the group whose offsets a transactional ID commits.</summary>
    public static string GroupOf(string id) => $"of-{id}";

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
        else if (UnitOf(history, batch, isNew) is { } unit)
        {
            Invariant.TransactionAtomic.Require(
                !isNew || !unit.Outcomes.ContainsKey(history), $"{history.Name}: {batch} of {unit} was appended after its marker");
            if (!open.TryGetValue(batch.ProducerId, out var units))
            {
                open[batch.ProducerId] = units = [];
            }

            if (!units.Contains(unit))
            {
                units.Add(unit);
                Invariant.TransactionAtomic.Require(
                    units.Count == 1, $"{history.Name}: no marker separates {string.Join(" and ", units)}");
            }
        }
    }

    private void End(PartitionHistory history, LoggedBatch marker, List<TransactionUnit> ended, bool isNew)
    {
        var isCommit = !marker.IsAbort;
        var decided = _decided.GetValueOrDefault(marker.ProducerId);
        Invariant.DecisionCommitted.Require(
            !isNew || (decided.Log is not null && decided.IsCommit == isCommit && decided.Epoch == marker.ProducerEpoch
                && decided.Offset < decided.Log.CommittedEnd),
            $"{history.Name}: {marker.ProducerId} is marked {Name(isCommit)} in epoch {marker.ProducerEpoch}, but its decision is {decided}");
        foreach (var unit in ended)
        {
            unit.Outcomes[history] = isCommit;
            Invariant.TransactionAtomic.Require(
                (unit.Told ?? isCommit) == isCommit && unit.Outcomes.Values.All(outcome => outcome == isCommit),
                $"{history.Name}: {unit} is {Name(isCommit)}; client: {unit.Told}, markers: {string.Join(' ', unit.Outcomes.Values)}");
        }
    }

    // If EndTxn raised the epoch, no transaction can have started with the new epoch yet.
    private TransactionUnit? UnitOf(TransactionValue prepared) =>
        _byEpoch.GetValueOrDefault((prepared.ProducerId, prepared.Epoch))
            ?? _byEpoch.GetValueOrDefault((prepared.ProducerId, (short)(prepared.Epoch - 1)));

    private TransactionUnit? UnitOf(PartitionHistory history, LoggedBatch batch, bool isNew)
    {
        if (history.IsInternal)
        {
            // With transaction version 1, consecutive transactions share an epoch, so the owner is recorded when the batch is first seen.
            if (isNew && _byEpoch.TryGetValue((batch.ProducerId, batch.ProducerEpoch), out var current))
            {
                _ofBatch[(history, batch.BaseOffset)] = current;
            }

            return _ofBatch.GetValueOrDefault((history, batch.BaseOffset));
        }

        var at = batch.Values[0].IndexOf('/', StringComparison.Ordinal);
        return at < 0 ? null : _units.GetValueOrDefault(batch.Values[0][..at]);
    }

    private bool IsGone(PartitionHistory history) =>
        world.Topics.Exists(topic => topic.IsDeleteAsked && history.Name.StartsWith(topic.Name + "-", StringComparison.Ordinal));

    private static string Name(bool isCommit) => isCommit ? "committed" : "aborted";
}
